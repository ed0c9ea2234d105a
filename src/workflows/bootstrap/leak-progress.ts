/** Works out from the files as they are now which step is left after the leak of a SOPS file or an age key. */

import { type Call, within } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import { keysOf } from '../../core/formats/sops/summary.ts';
import { tokensSecretName } from '../../core/names/own-secret.ts';
import type { GitHost } from '../../core/ports/git-host.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { LeakedObject } from '../../keys/leaks/leaked-objects.ts';
import { isAgeKeyName } from './age-key.ts';
import type { BootstrapCatalog, CatalogSource } from './catalog.ts';
import type { FileListing, RepositoryFile } from './files.ts';
import { findRemains, pathsOfLeaks, type Remains } from './leaks.ts';
import { maySeeFile, type Viewer } from './visible-files.ts';

export interface FileProgress {
  readonly path: string;
  /** 'opened' means that the file still lists the leaked recipient, and 'partly' that only some keys have changed. */
  readonly state: 'opened' | 'unreplaced' | 'partly' | 'plain' | 'unread' | 'replaced' | 'removed';
  /** The keys that are left. */
  readonly keys: readonly string[];
  readonly hasOwnTokens?: boolean;
}

export interface LeakWithProgress extends LeakedObject {
  /** For its own file, or for each file that an age key has opened. Absent if the files weren't read. */
  readonly progress?: readonly FileProgress[] | undefined;
  /** The number of files that were left out, because the viewer may not see them. */
  readonly hiddenFiles?: number;
}

export interface FileSource extends Pick<CatalogSource, 'gitops'> {
  readonly gitHost?: GitHost | undefined;
}

/** Without the files, a list gives every step instead of being late. */
const waitMs = 3_000;

export async function withProgress(
  { gitHost, gitops }: FileSource,
  leaks: readonly LeakedObject[],
  call: Call,
): Promise<readonly LeakWithProgress[]> {
  const paths = pathsOfLeaks(leaks);
  if (paths.length === 0 || gitHost === undefined || gitops === undefined) return leaks;
  const listing = await within(call, waitMs, 'reading the leaked SOPS files', async (limited) => {
    const named = await gitops.sopsFiles.read(gitHost, limited);
    const known = await gitops.sopsFiles.readPaths(gitHost, named, paths, limited);
    return { ...named, files: uniqueBy([...named.files, ...known], ({ path }) => path) };
  }).catch(fallBackTo(undefined, call));
  return leaks.map((leak) => ({ ...leak, progress: listing && progressOfLeak(listing, leak) }));
}

export function progressOfLeak(
  listing: FileListing,
  leak: LeakedObject,
): readonly FileProgress[] | undefined {
  const fileAt = (path: string): RepositoryFile | undefined =>
    listing.files.find((each) => each.path === path);
  const remains = findRemains({ listing, gaps: [] }, leak);
  const { kind, file: path, opens = [] } = leak;
  if (remains === undefined) return undefined;
  if (kind === 'age-key')
    return [...new Set([...opens, ...remains.names])].map((each) =>
      progressOfOpened(leak, each, fileAt(each)),
    );
  return path === undefined
    ? undefined
    : [{ path, state: stateOfOwn(remains, fileAt(path)), keys: remains.names }];
}

/** An age key opens the files of other namespaces too. */
export function withVisibleFiles(
  viewer: Viewer,
  catalog: Pick<BootstrapCatalog, 'secrets'>,
  leak: LeakWithProgress,
): LeakWithProgress {
  const { kind, opens = [], progress } = leak;
  if (kind !== 'age-key') return leak;
  const isVisible = (path: string): boolean => maySeeFile(viewer, catalog, path);
  return {
    ...leak,
    opens: opens.filter(isVisible),
    progress: progress?.filter(({ path }) => isVisible(path)),
    hiddenFiles: (progress?.map(({ path }) => path) ?? opens).filter((path) => !isVisible(path)).length,
  };
}

function stateOfOwn(
  { names, unread, isUnreplaced, cause }: Remains,
  file: RepositoryFile | undefined,
): FileProgress['state'] {
  if (isUnreplaced) return cause === 'plain' ? 'plain' : 'unreplaced';
  if (unread.length > 0) return 'unread';
  if (names.length > 0) return 'partly';
  return file === undefined ? 'removed' : 'replaced';
}

/** Re-encrypting a file changes every ciphertext, so only a pull request that the bot has followed counts. */
function progressOfOpened(leak: LeakedObject, path: string, file: RepositoryFile | undefined): FileProgress {
  const { role = '', replaced = [] } = leak;
  if (file === undefined) return { path, state: 'removed', keys: [] };
  const { summary } = file;
  if ('problem' in summary) return { path, state: 'unread', keys: [] };
  const hasOwnTokens = summary.secrets.some(({ name }) => name === tokensSecretName);
  if (summary.recipients.includes(role)) return { path, state: 'opened', keys: [], hasOwnTokens };
  const left = summary.values.filter(({ key, digest }) => {
    const own = replaced.filter((each) => each.file === path && each.key === key);
    // The runbook replaces the age key itself.
    return !isAgeKeyName(key) && (own.length === 0 || own.some(({ before }) => before === digest));
  });
  return {
    path,
    state: left.length > 0 ? 'unreplaced' : 'replaced',
    keys: keysOf({ values: left }),
    hasOwnTokens,
  };
}
