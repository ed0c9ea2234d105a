/** Chooses where the file for a new object goes. */

import { basename, dirname, join } from 'node:path/posix';
import { isKnownError } from '../../../core/errors.ts';
import { formatObjectName, type PlainObjectName, ResourceName } from '../../../core/names/names.ts';
import { toolOf } from '../../../repository/build-tool.ts';
import { cleanPath } from '../../../repository/built-paths.ts';
import { planRefused } from '../../../repository/errors.ts';
import type { TextFile } from '../../../repository/kustomization.ts';
import {
  bootstrapFolder,
  configuredPath,
  type Declaration,
  kindByCategory,
  type ManifestSettings,
  type NewObject,
  type RepositorySnapshot,
} from '../../../repository/manifests.ts';
import { checkPlace, type Survey, surveyAround } from '../../../repository/survey.ts';
import { type AppFolder, explainExternalApp, foldersOfApp, isDeployed, onlyChartOf } from './app-folder.ts';
import { checkApplied } from './check-applied.ts';
import { planNewApp } from './new-app/new-app.ts';
import { newChartFiles } from './new-chart.ts';
import { otherClusterNotes } from './other-clusters.ts';
import { withPlanned } from './plan/planned-snapshot.ts';

/** The location chosen for a new object's file. */
export interface Placement {
  readonly survey: Survey;
  readonly path: string;
  readonly notes: readonly string[];
  /** Those of `notes` that don't depend on the file's name. */
  readonly folderNotes: readonly string[];
  /** Other files that the directory needs, such as the Chart.yaml of a new chart. */
  readonly files?: readonly TextFile[];
  readonly declaration?: Declaration | undefined;
  /** Set if the directory isn't known to be the app's, and only holds a related secret. */
  readonly isShared?: true | undefined;
}

/**
 * Chooses the location for a new object. Throws manifest-refused if the object wouldn't be deployed from any of the
 * possible directories, or would get a different name or namespace there. The error explains why the most likely
 * directory was rejected.
 */
export async function choosePlacement(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  request: NewObject,
): Promise<Placement> {
  const { category, target, directory } = request;
  if (await isAppliedByHand(snapshot, request)) {
    const candidate = { folder: bootstrapFolder, notes: [appliedByHandNote] };
    return placeIn(snapshot, candidate, `${target.name}.sops.yaml`, target);
  }
  const file = basename(configuredPath(settings, category, target));
  let refusal: unknown;
  for await (const candidate of candidateFolders(settings, snapshot, request)) {
    try {
      const files = await filesFor(snapshot, candidate, category);
      const planned = withPlanned(snapshot, files);
      const placement = await placeIn(planned, await inTemplates(planned, candidate), file, target);
      if (directory !== undefined && placement.survey.folder !== directory) continue;
      await checkApplied(planned, placement.survey, placement.path, target);
      return { ...placement, files, declaration: candidate.declaration, isShared: candidate.isShared };
    } catch (error) {
      if (!isKnownError(error, 'manifest-refused')) throw error;
      refusal ??= error;
    }
  }
  if (directory !== undefined) return placeInChosen(snapshot, directory, file, target);
  throw (await externalAppError(snapshot, target)) ?? refusal;
}

async function isAppliedByHand(
  snapshot: RepositorySnapshot,
  { category, target }: NewObject,
): Promise<boolean> {
  return category === 'bootstrap' && isNeededByFlux(snapshot, target);
}

/**
 * Places a file in a directory that the bot wouldn't have chosen. Threat: the directory belongs to a cluster in which
 * the requester has no permission, so this cluster must be known to deploy it.
 */
async function placeInChosen(
  snapshot: RepositorySnapshot,
  folder: string,
  file: string,
  target: PlainObjectName,
): Promise<Placement> {
  const placement = await placeIn(snapshot, await inTemplates(snapshot, { folder, notes: [] }), file, target);
  if (placement.survey.covering === undefined) {
    throw planRefused({
      code: 'manifest-refused',
      activity: `checking ${folder}`,
      problem: `nothing in this cluster is known to deploy ${folder}`,
      next: 'Choose a directory that Flux or Argo CD deploys, or omit `--directory`.',
    });
  }
  await checkApplied(snapshot, placement.survey, placement.path, target);
  return placement;
}

async function filesFor(
  snapshot: RepositorySnapshot,
  { files, folder }: Candidate,
  category: NewObject['category'],
): Promise<readonly TextFile[]> {
  return files ?? (category === 'bootstrap' ? [] : newChartFiles(snapshot, folder));
}

async function externalAppError(
  snapshot: RepositorySnapshot,
  target: PlainObjectName,
): Promise<Error | undefined> {
  const reasons = await Promise.all(namePrefixes(target).map((app) => explainExternalApp(snapshot, app)));
  const problem = reasons.find((each) => each !== undefined);
  if (problem === undefined) return undefined;
  return planRefused({
    code: 'manifest-refused',
    activity: `choosing a directory for ${formatObjectName(target)}`,
    problem,
    next: 'In that Application, add a source that points to a directory in this repository. Alternatively, set gitops.paths in the configuration to a directory that another Application deploys.',
  });
}

/**
 * If the candidate is a chart's directory, returns its `templates/` subdirectory instead, because Helm ignores a
 * manifest next to Chart.yaml.
 */
async function inTemplates(snapshot: RepositorySnapshot, candidate: Candidate): Promise<Candidate> {
  const entries = await snapshot.repository.listFolder(cleanPath(candidate.folder));
  if (entries?.some(({ name }) => name === 'Chart.yaml') !== true) return candidate;
  const unit = candidate.builtBy ?? (await snapshot.covering(join(candidate.folder, '_')));
  const isChart = unit === undefined || (await toolOf(snapshot.repository, unit)) === 'helm';
  return isChart ? { ...candidate, folder: join(candidate.folder, 'templates') } : candidate;
}

async function placeIn(
  snapshot: RepositorySnapshot,
  { folder, builtBy, notes, declaration }: Candidate,
  file: string,
  target: PlainObjectName,
): Promise<Placement> {
  const preferred = join(folder, file);
  const survey = await surveyAround(snapshot, preferred, target, builtBy);
  checkPlace(survey, target);
  const path = await freePath(survey, preferred, target);
  const shared = declaration === undefined ? await otherClusterNotes(snapshot, path, survey) : [];
  return { survey, path, notes: [...notes, ...shared], folderNotes: notes };
}

const appliedByHandNote =
  'Flux needs this Secret in order to start, so the file must be applied manually after the merge.';

/** The names that `flux bootstrap` and common cluster templates give to the keys that Flux needs to start. */
const fluxKeyNames = /^(?:.+-)?(?:deploy-key|sops-age|sops-gpg)$/;

async function isNeededByFlux(snapshot: RepositorySnapshot, target: PlainObjectName): Promise<boolean> {
  if (target.namespace === 'flux-system' && fluxKeyNames.test(target.name)) return true;
  return (await snapshot.neededBy(target)).length > 0;
}

type Candidate = AppFolder & Pick<Placement, 'notes' | 'files' | 'declaration' | 'isShared'>;

/**
 * Yields the configured directory if it exists, then the directories of the app that the name starts with:
 * `jellyfin-db` goes next to the files of `jellyfin`. If several apps match, the longest name comes first. Next,
 * it creates the configured directory, with its own deploy unit if other apps have one. The last resort is the
 * directory of a related app, or the namespace's only chart.
 */
async function* candidateFolders(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  request: NewObject,
): AsyncGenerator<Candidate> {
  const { category, target } = request;
  for (const app of namePrefixes(target)) {
    const withNote = (found: AppFolder): Candidate => {
      const note = `${target.name} has no directory of its own, so its manifest was added next to ${app.name}, in ${found.folder}.`;
      return { ...found, notes: app.name === target.name ? [] : [note] };
    };
    const folder = dirname(configuredPath(settings, category, app));
    if ((await snapshot.repository.listFolder(folder)) !== undefined) yield withNote({ folder });
    for await (const found of foldersOfApp(snapshot, app)) yield withNote(found);
  }
  yield await newFolder(settings, snapshot, { category, target });
  for await (const found of relatedFolders(settings, snapshot, request))
    yield { ...found, notes: [], isShared: true };
  const chart = request.siblings && (await onlyChartOf(snapshot, target));
  if (chart !== undefined) yield { ...chart, notes: [], isShared: true };
}

/**
 * Yields directories for a secret that isn't named after its app: that of the app that is named after the namespace,
 * then those of the secrets whose names start with the same word.
 */
export async function* relatedFolders(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  { category, target, siblings }: NewObject,
): AsyncGenerator<AppFolder> {
  if (siblings === undefined) return;
  const startingWith = (word = ''): readonly PlainObjectName[] =>
    siblings.filter(({ name }) => `${name}-`.startsWith(`${word}-`)).slice(0, maxSiblings);
  const name = ResourceName.safeParse(target.namespace).data;
  const owners = name === undefined ? [] : [{ ...target, name }];
  for (const owner of (await isDeployed(snapshot, [...owners, ...startingWith(name)])) ? owners : []) {
    const folder = dirname(configuredPath(settings, category, owner));
    if ((await snapshot.repository.listFolder(folder)) !== undefined) yield { folder };
    yield* foldersOfApp(snapshot, owner);
  }
  const alike = startingWith(target.name.split('-')[0]);
  for (const sibling of alike) yield* foldersOfApp(snapshot, sibling);
  for (const sibling of startingWith(name)) yield* foldersOfNamespaceApp(snapshot, sibling);
}

/** `home-assistant` has its own directory, so it isn't the app of the namespace `home`. */
async function* foldersOfNamespaceApp(
  snapshot: RepositorySnapshot,
  secret: PlainObjectName,
): AsyncGenerator<AppFolder> {
  const isNamedAfterIt = String(secret.name) === secret.namespace;
  for await (const found of foldersOfApp(snapshot, secret))
    if (isNamedAfterIt || !found.folder.split('/').includes(secret.name)) yield found;
}

const maxSiblings = 3;

async function newFolder(
  settings: ManifestSettings,
  snapshot: RepositorySnapshot,
  { category, target }: NewObject,
): Promise<Candidate> {
  const folder = dirname(configuredPath(settings, category, target));
  const isNewApp =
    kindByCategory[category] !== 'Secret' && !(await isDeployed(snapshot, namePrefixes(target)));
  const app = isNewApp ? await planNewApp(snapshot, settings.paths[category], target) : undefined;
  return { folder, notes: [], ...app, builtBy: app?.unit };
}

/** Returns a name's prefixes, longest first: `jellyfin-db-backup`, `jellyfin-db`, `jellyfin`. */
function namePrefixes({ namespace, name }: PlainObjectName): readonly PlainObjectName[] {
  const parts = name.split('-');
  return parts
    .map((_, at) => ResourceName.safeParse(parts.slice(0, parts.length - at).join('-')).data)
    .flatMap((each) => (each === undefined ? [] : [{ namespace, name: each }]));
}

/**
 * Returns the configured path or, if that is taken, a free name next to it: `externalsecret-jellyfin.yaml`,
 * `…-2.yaml`.
 */
async function freePath(survey: Survey, preferred: string, { name }: PlainObjectName): Promise<string> {
  const file = preferred.slice(preferred.lastIndexOf('/') + 1);
  const at = file.search(/(?:\.sops)?\.ya?ml$/);
  const [stem, ending] = [file.slice(0, at), file.slice(at)];
  const names = [
    file,
    `${stem}-${name}${ending}`,
    ...[2, 3, 4, 5].map((each) => `${stem}-${name}-${each}${ending}`),
  ];
  for (const each of names) {
    const path = join(survey.folder, each);
    if ((await survey.repository.readFile(path)) === undefined) return path;
  }
  throw planRefused({
    code: 'manifest-exists',
    activity: `choosing a file name in ${survey.folder}`,
    problem: `${preferred} already exists, and the alternative file names are also taken`,
    next: 'Set gitops.paths in the configuration to a different directory.',
  });
}
