/** Finds the file that defines an existing object. */

import { join } from 'node:path/posix';
import { commandExample } from '../../../core/cards/message.ts';
import { isKnownError } from '../../../core/errors.ts';
import { formatObjectName, type PlainObjectName, ResourceName } from '../../../core/names/names.ts';
import type { Applier, DeployUnit } from '../../../core/ports/deployer.ts';
import { listInProse } from '../../../core/text.ts';
import { cleanPath } from '../../../repository/built-paths.ts';
import { planRefused } from '../../../repository/errors.ts';
import { findFluxCharts } from '../../../repository/flux-charts.ts';
import {
  appliedObject,
  bootstrapFolder,
  type Category,
  configuredPath,
  type FoundManifest,
  type ManifestChange,
  type ManifestKind,
  type ManifestName,
  type ManifestSettings,
  type ObjectInGit,
  type RepositorySnapshot,
} from '../../../repository/manifests.ts';
import { type ManifestFile, type Survey, surveyAround } from '../../../repository/survey.ts';
import { isRecord, plainDocuments } from '../../../repository/yaml.ts';
import { unitsOfApplier } from './app-folder.ts';
import {
  assertNotInHelmTemplate,
  assertNotInInvalidFile,
  isSameObject,
  type LocatedObject,
  requireObject,
  secretNameOf,
  sharedWith,
} from './find-object.ts';

export interface LocatedManifest {
  readonly survey: Survey;
  readonly found: LocatedObject;
}

const categoriesByKind: Readonly<Record<ObjectInGit['kind'], readonly Category[]>> = {
  Cluster: ['application', 'infrastructure'],
  ExternalSecret: ['application', 'infrastructure'],
  Certificate: ['certificate'],
  Secret: ['bootstrap'],
  File: [],
};

/**
 * Finds the file that defines an existing object. It searches the files of the Flux Kustomization or Argo CD
 * Application that applied the object before it tries the configured paths. Those paths are derived from the object's
 * name, which rarely matches its directory. Throws manifest-missing, with the reason.
 */
export async function locateManifest(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  name: ObjectInGit,
): Promise<LocatedManifest> {
  const { kind, target, path: known } = name;
  const applied = await snapshot.appliedBy(appliedObject(name));
  const configured = new Set(categoriesByKind[kind].map((each) => configuredPath(settings, each, target)));
  if (kind === 'Secret') configured.add(join(bootstrapFolder, '_'));
  const surveyOf = (unit: DeployUnit) => () => surveyAround(snapshot, join(unit.path, '_'), target, unit);
  async function* searches(): AsyncGenerator<() => Promise<Survey>> {
    if (known !== undefined) yield () => surveyAround(snapshot, known, target);
    yield* unitsOfApplier(applied).map(surveyOf);
    // If Argo CD applies the object, search only its Application's files. A match anywhere else would be a leftover,
    // or belong to another cluster.
    if (applied?.kind === 'Application') return;
    yield* [...configured].map((path) => () => surveyAround(snapshot, path, target));
    if (applied === undefined && kind !== 'Secret')
      yield* (await findFluxCharts(snapshot, target.namespace)).map(surveyOf);
  }
  let missing: unknown;
  const searched: ManifestFile[] = [];
  for await (const search of searches()) {
    const survey = await search();
    searched.push(...survey.files);
    try {
      return { survey, found: requireObject(survey, name) };
    } catch (error) {
      if (!isKnownError(error, 'manifest-missing')) throw error;
      missing ??= error;
    }
  }
  assertNotInHelmTemplate(searched, name);
  assertNotInInvalidFile(searched, name);
  throw applied === undefined ? missing : notInRepositoryError(name, applied);
}

/** Like `locateManifest`, but throws manifest-not-editable if the file is shared, because an edit would affect other apps. */
export async function locateUnshared(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  name: ObjectInGit,
): Promise<LocatedManifest> {
  const located = await locateManifest(settings, snapshot, name);
  const { file } = located.found;
  const shared = await sharedWith(snapshot, located.survey, file);
  if (shared === undefined) {
    await assertOneApplier(snapshot, name);
    return located;
  }
  throw planRefused({
    code: 'manifest-not-editable',
    activity: `changing ${file.path}`,
    problem: `this change would also affect other deployments of the manifest, because ${shared}`,
    next: `To change it everywhere it is used, open a pull request yourself. Otherwise, create a separate secret for ${formatObjectName(name.target)} with ${commandExample('secret new')}.`,
  });
}

/**
 * Throws manifest-not-editable if several Kustomizations or Applications apply the object. The others would undo a
 * change to one definition, and would recreate a removed object.
 */
async function assertOneApplier(snapshot: RepositorySnapshot, name: ObjectInGit): Promise<void> {
  const applied = await snapshot.appliedBy(appliedObject(name));
  if (applied?.otherAppliers === undefined) return;
  const places = await Promise.all(
    [applied, ...applied.otherAppliers].slice(0, 5).map((each) => describeDefinition(snapshot, name, each)),
  );
  const object = `the ${name.kind} ${formatObjectName(name.target)}`;
  throw planRefused({
    code: 'manifest-not-editable',
    activity: `changing ${object}`,
    problem: `${object} is deployed more than once: by ${listInProse(places)}`,
    next: 'Remove the duplicate definition in your own pull request, then try again.',
  });
}

async function describeDefinition(
  snapshot: RepositorySnapshot,
  { kind, target }: ObjectInGit,
  applier: Applier,
): Promise<string> {
  const surveys = await Promise.all(
    unitsOfApplier(applier).map((unit) => surveyAround(snapshot, join(unit.path, '_'), target, unit)),
  );
  const [file] = surveys.flatMap((survey) =>
    survey.files.filter(({ objects }) => objects.some((each) => isSameObject(survey, each, kind, target))),
  );
  return `${applier.kind} ${formatObjectName(applier)} from ${file?.path ?? applier.source ?? 'another source'}`;
}

/**
 * Finds an encrypted file that isn't a Kubernetes object: the name `talos/talsecret` maps to
 * `talos/talsecret.sops.yaml`.
 */
export async function findEncryptedFile(
  { repository }: RepositorySnapshot,
  { namespace, name }: PlainObjectName,
): Promise<string | undefined> {
  const path = `${namespace}/${name}.sops.yaml`;
  const text = await repository.readFile(path);
  const [file] = text === undefined ? [] : (plainDocuments(text) ?? []);
  return isRecord(file) && isRecord(file['sops']) && !('kind' in file) ? path : undefined;
}

function notInRepositoryError({ kind, target }: ObjectInGit, applied: Applier): Error {
  const { source, isFromArtifact, covering } = applied;
  const applier = `the ${kind} is deployed by ${applied.kind} ${formatObjectName(applied)}`;
  const [problem, next] =
    covering === undefined
      ? [
          `${applier} from ${source ?? 'another source'}, which doesn’t track this branch of this repository`,
          isFromArtifact === true
            ? 'If that artifact is built from this repository, add it to git.artifacts in the configuration. Otherwise make the change in the repository that the artifact is built from.'
            : 'Make the change in that source.',
        ]
      : [
          `${applier}, but Chatelaine found no manifest with that name. It probably comes from a generator, a patch, a variable or Helm values`,
          `Look for it in ${cleanPath(covering.path) || 'the repository root'}, and make the change in your own pull request.`,
        ];
  return planRefused({
    code: 'manifest-missing',
    activity: `looking for the ${kind} ${formatObjectName(target)} in the repository`,
    problem,
    next,
  });
}

export function plannedObject(
  survey: Survey,
  { file, object }: LocatedObject,
  kind: ManifestKind,
  target: PlainObjectName,
): ManifestChange['object'] {
  const secret = ResourceName.safeParse(secretNameOf(survey, object)).data ?? target.name;
  return { kind, target, path: file.path, secret, builtBy: survey.covering?.id };
}

export async function findManifest(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  name: ManifestName,
): Promise<FoundManifest | undefined> {
  const { kind, target } = name;
  try {
    const { survey, found } = await locateManifest(settings, snapshot, name);
    return {
      ...plannedObject(survey, found, kind, target),
      sharedWith: await sharedWith(snapshot, survey, found.file),
    };
  } catch (error) {
    if (!isKnownError(error, 'manifest-missing')) throw error;
  }
  const path = kind === 'Secret' ? await findEncryptedFile(snapshot, target) : undefined;
  return path === undefined ? undefined : { kind: 'File', target, path, secret: target.name };
}
