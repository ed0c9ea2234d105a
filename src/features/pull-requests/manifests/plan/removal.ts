/** Plans the removal of a whole object from the repository. */

import { basename, dirname, join } from 'node:path/posix';
import { ageKeyRunbook } from '../../../../core/formats/sops/summary.ts';
import { listInProse } from '../../../../core/text.ts';
import { notEditable, planRefused } from '../../../../repository/errors.ts';
import { kustomizationNames } from '../../../../repository/kustomization.ts';
import type {
  ManifestChange,
  ManifestName,
  ManifestSettings,
  PlannedFile,
  RepositorySnapshot,
} from '../../../../repository/manifests.ts';
import type { Note } from '../../../../repository/notes.ts';
import {
  isSearchable,
  kustomizationsReferencing,
  maxFilesSearched,
  referencesFile,
} from '../../../../repository/references.ts';
import { type Survey, surveyAround } from '../../../../repository/survey.ts';
import {
  isRecord,
  mapsIn,
  parsesTo,
  plainDocuments,
  readDocuments,
  textOf,
} from '../../../../repository/yaml.ts';
import { withChartVersion } from '../chart-version.ts';
import type { LocatedObject } from '../find-object.ts';
import { unlistFile } from '../listing.ts';
import { type LocatedManifest, locateUnshared, plannedObject } from '../locate.ts';
import { type AppRemoval, planAppRemoval } from '../new-app/remove-app.ts';
import { otherClusterNotes } from '../other-clusters.ts';

/** Removes the object's file and the entry that lists it, or only its document if others share the file. */
export async function planRemovedObject(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  name: ManifestName,
): Promise<ManifestChange> {
  const located = await locateUnshared(settings, snapshot, name);
  const plan = await planRemoval(settings, snapshot, located, name);
  const isChartLeft = located.found.file.isInChart && plan.object.declaration === undefined;
  return withChartVersion(located.survey, isChartLeft, plan);
}

async function planRemoval(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  located: LocatedManifest,
  name: ManifestName,
): Promise<ManifestChange> {
  const { file, object } = located.found;
  // The file may be outside the directory that was searched. Read the manifests around the file itself, because the
  // kustomization file that lists it is there.
  const survey = await surveyAround(snapshot, file.path, name.target, located.survey.covering);
  const planned = plannedObject(survey, located.found, name.kind, name.target);
  await assertNotNeededByFlux(snapshot, planned);
  const notes = [
    ...(await otherClusterNotes(snapshot, file.path, survey)),
    ...mentionNotes(survey, file.path, planned.secret),
  ];
  const remainingText = withoutDocument(file, object.documentIndex);
  if (remainingText !== undefined)
    return { files: [{ path: file.path, text: remainingText }], notes, object: planned };
  const listing: Pick<AppRemoval, 'files' | 'notes'> & Partial<AppRemoval> =
    unlistFile(survey, file.path, await hasDependencies(survey)) ??
    (await planAppRemoval(settings, snapshot, survey.covering, planned));
  const { declaration } = listing;
  const files = [{ path: file.path, remove: true } as const, ...listing.files];
  const removed = files.flatMap((each) => ('remove' in each ? each.path : []));
  const folders =
    declaration === undefined ? [] : [dirname(file.path), ...removed.filter(isKustomization).map(dirname)];
  for (const path of new Set([...removed, ...folders])) await assertNoOtherReferences(survey, path, files);
  return {
    files,
    notes: [
      ...notes,
      ...listing.notes,
      ...((await isSearchable(snapshot.repository)) ? [] : [partialSearchNote]),
    ],
    object: { ...planned, ...(declaration && { declaration }) },
  };
}

function isKustomization(path: string): boolean {
  return kustomizationNames.includes(basename(path));
}

async function hasDependencies({ repository, covering, tool }: Survey): Promise<boolean> {
  if (covering === undefined || tool !== 'helm') return false;
  const [chart] = plainDocuments((await repository.readFile(join(covering.path, 'Chart.yaml'))) ?? '') ?? [];
  return isRecord(chart) && mapsIn(chart['dependencies']).length > 0;
}

const partialSearchNote = `The repository has more than ${maxFilesSearched} YAML files, so not all of them were searched. Check that no other kustomization file refers to the removed file.`;

/**
 * Throws manifest-refused if Flux needs the Secret. Threat: without its deploy key or age key, Flux can't apply
 * anything, not even a revert of this change.
 */
async function assertNotNeededByFlux(
  snapshot: RepositorySnapshot,
  { target, secret }: ManifestChange['object'],
): Promise<void> {
  const users = await snapshot.neededBy({ namespace: target.namespace, name: secret });
  if (users.length === 0) return;
  throw planRefused({
    code: 'manifest-refused',
    activity: `removing the Secret ${target.namespace}/${secret}`,
    problem: `this Secret is required by ${listInProse(users)}`,
    next: `Switch Flux to a different Secret first. To replace an age key, follow ${ageKeyRunbook}.`,
  });
}

async function assertNoOtherReferences(
  survey: Survey,
  path: string,
  files: readonly PlannedFile[],
): Promise<void> {
  const others = (await kustomizationsReferencing(survey.repository, path)).filter((each) => {
    const after = files.find((file) => file.path === each);
    return after === undefined || ('text' in after && referencesFile(after, path));
  });
  if (others.length > 0)
    throw notEditable(
      path,
      `${listInProse(others)} would still refer to the removed file and would fail to build`,
    );
}

/** Warns about files that still mention a Secret that is being removed. */
function mentionNotes({ files }: Survey, ownPath: string, secret: string): readonly Note[] {
  const pattern = new RegExp(`(?<![\\w.-])${secret.replaceAll('.', '\\.')}(?![\\w.-])`);
  const users = files
    .filter(({ path, text }) => path !== ownPath && pattern.test(text))
    .filter(
      ({ text, isInChart }) =>
        isInChart || (plainDocuments(text)?.some((each) => refersToSecret(each, pattern)) ?? true),
    )
    .map(({ path }) => path);
  return users.length === 0
    ? []
    : [{ beforeMerge: `${users.join(', ')} still refers to the Secret ${secret}. Remove that reference.` }];
}

/**
 * Whether a name occurs where a Secret is expected: in or directly under a field such as `secretRef`, next to a value
 * such as `kind: Secret`, or in text that mentions one. An app, its namespace and its labels often have the same name.
 */
function refersToSecret(value: unknown, name: RegExp, keys: readonly string[] = []): boolean {
  const hint = /secret|credential|envFrom/i;
  if (typeof value === 'string') return name.test(value) && hint.test([...keys.slice(-2), value].join(' '));
  if (Array.isArray(value)) return value.some((each) => refersToSecret(each, name, keys));
  if (!isRecord(value)) return false;
  const kinds = keys.length === 0 ? '' : `${textOf(value['kind'])} ${textOf(value['type'])}`;
  return Object.entries(value).some(([key, each]) =>
    refersToSecret(each, name, [...keys, `${key} ${kinds}`]),
  );
}

/** Removes one document from a file's text. Returns undefined if it was the only one. */
function withoutDocument({ path, text }: LocatedObject['file'], documentIndex: number): string | undefined {
  const documents = readDocuments(text) ?? [];
  const plain = plainDocuments(text);
  if (plain === undefined) throw notEditable(path, 'it is only valid YAML after Helm has rendered it');
  const others = plain.filter((each, index) => index !== documentIndex && each !== null);
  if (others.length === 0) return undefined;
  const start = documents[documentIndex]?.range[0] ?? 0;
  const end = documents[documentIndex + 1]?.range[0] ?? text.length;
  const result = text.slice(0, start) + text.slice(end);
  if (!parsesTo(result, plain.toSpliced(documentIndex, 1)))
    throw notEditable(path, 'removing this document would also change the others in the file');
  return result;
}
