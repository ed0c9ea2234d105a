/** Compares the place chosen for a new ExternalSecret with those of its neighbours. */

import { dirname, join } from 'node:path/posix';
import { fallBackOn } from '../../../core/errors.ts';
import { isWeak } from '../../../core/leave-one-out.ts';
import { RepoPath } from '../../../core/names/git.ts';
import { isManifestName } from '../../../repository/built-paths.ts';
import {
  configuredPath,
  type ManifestSettings,
  type NewObject,
  type PlaceDoubt,
  type RepositorySnapshot,
} from '../../../repository/manifests.ts';
import {
  directoryPattern,
  groupsOfFile,
  isRepeatedName,
  learnDirectories,
  learnFileNames,
  partsOfFile,
  type SecretFile,
} from '../../../repository/naming/files.ts';
import { fillParts } from '../../../repository/naming/name-parts.ts';
import { textOf, valueAt } from '../../../repository/yaml.ts';
import { checkApplied } from './check-applied.ts';
import { looksGenerated } from './generated.ts';
import type { Neighbour } from './neighbours.ts';
import { otherClusterNotes } from './other-clusters.ts';
import { choosePlacement, type Placement, relatedFolders } from './place.ts';

interface Comparison {
  readonly settings: ManifestSettings;
  readonly snapshot: RepositorySnapshot;
  readonly request: NewObject;
  readonly neighbours: readonly Neighbour[];
}

/** Names the file like its neighbours, unless it has exactly the configured path, or starts a new directory. */
export async function withUsualFileName(comparison: Comparison, placement: Placement): Promise<Placement> {
  const { settings, snapshot, request, neighbours } = comparison;
  const { path, survey, files = [] } = placement;
  if (files.length > 0 || path === configuredPath(settings, request.category, request.target))
    return placement;
  const parts = partsOfFile({ ...request.target, path });
  const examples = neighbours.filter(({ isMixed }) => isMixed !== true).map(fileOf);
  // A fixed name was chosen for another secret, unless several files have it.
  const isGeneral = (pattern: string): boolean => pattern.includes('{') || isRepeatedName(pattern, examples);
  for (const pattern of learnFileNames(examples).rank(groupsOfFile(path)).filter(isGeneral)) {
    const name = fillParts(pattern, parts) ?? '';
    const usual = join(survey.folder, name);
    const isUsable =
      isPlainManifest(name) &&
      RepoPath.safeParse(usual).success &&
      (await snapshot.repository.readFile(usual)) === undefined &&
      (await succeeds(checkApplied(snapshot, survey, usual, request.target)));
    if (!isUsable) continue;
    const notes = [...placement.folderNotes, ...(await otherClusterNotes(snapshot, usual, survey))];
    return { ...placement, path: usual, notes };
  }
  return placement;
}

/** Helm skips a name that starts with an underscore, and SOPS rules would match the other. */
function isPlainManifest(name: string): boolean {
  return isManifestName(name) && !/^_|\.sops\./.test(name);
}

/** Returns the reason to doubt a directory that the user didn't choose. */
export async function doubtPlace(
  comparison: Comparison,
  { path, survey: { folder }, isShared }: Placement,
): Promise<PlaceDoubt | undefined> {
  const { snapshot, request, neighbours } = comparison;
  if (request.directory !== undefined) return undefined;
  if (await looksGenerated(snapshot.repository, folder)) return { code: 'generated' };
  if (isShared === true) return { code: 'no-directory' };
  const examples = neighbours.map(fileOf);
  if (examples.some((each) => dirname(each.path) === folder)) return undefined;
  const own = { ...request.target, path };
  const isNew = (await snapshot.repository.listFolder(folder)) === undefined;
  const doubt = isNew ? await doubtNewFolder(comparison, own) : undefined;
  return doubt ?? doubtUnusualFolder(comparison, own);
}

async function doubtUnusualFolder(comparison: Comparison, own: SecretFile): Promise<PlaceDoubt | undefined> {
  const folder = dirname(own.path);
  const convention = learnDirectories(comparison.neighbours.map(fileOf), (each) => [endingOf(each)]);
  const [usual] = convention.rank([]);
  const { score } = convention;
  if (usual === undefined || usual === endingOf(own) || score.total < 2) return undefined;
  // The secret's name doesn't show which directory is the app's, so only a shared directory can be compared.
  if (usual.startsWith('*') && !endingOf(own).startsWith('*')) return undefined;
  const start = folder.slice(0, folder.length - endingOf(own).length + 1);
  const directory = usual.replace(/^\*/, () => start);
  if (await isPossible(comparison, directory)) return { code: 'unusual', alternative: directory };
  return isWeak(score) ? undefined : { code: 'unusual' };
}

/** A new directory assumes that the secret is named after a new app. */
async function doubtNewFolder(comparison: Comparison, own: SecretFile): Promise<PlaceDoubt | undefined> {
  const { settings, snapshot, request, neighbours } = comparison;
  for await (const { folder } of relatedFolders(settings, snapshot, request)) {
    if (await isPossible(comparison, folder)) return { code: 'no-directory', alternative: folder };
  }
  const named = neighbours.filter((each) => directoryPattern(fileOf(each)).includes('{app}'));
  const { stem, name } = partsOfFile(own);
  const isDoubtful = stem !== name || isWeak({ matches: named.length, total: neighbours.length });
  return isDoubtful ? { code: 'no-directory' } : undefined;
}

function isPossible({ settings, snapshot, request }: Comparison, directory: string): Promise<boolean> {
  return succeeds(choosePlacement(settings, snapshot, { ...request, directory }));
}

/** Returns the directory with `*` for everything up to the app's or namespace's own directory. */
function endingOf(file: SecretFile): string {
  return directoryPattern(file).replace(/^.*\}/, '*');
}

function fileOf({ path, manifest }: Neighbour): SecretFile {
  const text = (key: string): string => textOf(valueAt(manifest, 'metadata', key));
  return { path, name: text('name'), namespace: text('namespace') };
}

function succeeds(check: Promise<unknown>): Promise<boolean> {
  return check.then(() => true, fallBackOn(['manifest-refused', 'manifest-exists'], false));
}
