/** Follows leaked values back to the paths from which they were copied, which an app may read again. */

import { fallBackTo } from '../../../core/async/interruption.ts';
import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import { isKnownError } from '../../../core/errors.ts';
import { formatObjectName, type KeyName, namespaceOf, type VaultPath } from '../../../core/names/names.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { type CopyOrigin, readCopySources } from '../../../keys/metadata/copy-sources.ts';
import { readLocations } from '../../../keys/metadata/locations.ts';
import { type Versioned, versionsThatWrote } from '../../../keys/metadata/values/records.ts';
import { findLeaves, readKeyTree } from '../../../keys/selection/nested.ts';
import type { Leak, LeakedSource } from '../../../workflows/rotation/leaks/sources.ts';
import { lastReadersOf, maySeePath, type UnreadSource } from '../../unread-paths/exports.ts';

type Context = RequestContext & UnreadSource;

/** Changes nothing. */
export async function findLeakedSources(
  context: Context,
  leaks: readonly Leak[],
): Promise<readonly LeakedSource[]> {
  const all = await mapConcurrently(leaks, 8, async (leak) => {
    const own = leak.view === undefined ? context : { ...context, ...context.fleet.viewOf(leak.view) };
    // The batch reports a path that it can't read.
    const metadata = await own.vault.metadata(leak.path, own.call).catch(fallBackTo(undefined, own.call));
    if (metadata === undefined) return [];
    return Promise.all(readCopySources(metadata).map((each) => inspect(own, leak, metadata, each)));
  });
  return all.flat(2);
}

async function inspect(
  context: Context,
  leak: Leak,
  copy: Versioned,
  source: CopyOrigin,
): Promise<readonly LeakedSource[]> {
  const { path } = source;
  const shared = await findSharedKeys(context, copy, source);
  const keys = (shared ?? []).filter((key) => leak.keys?.includes(key) ?? true);
  if (shared !== undefined && keys.length === 0) return [];
  const { mayReport, ...access } = await findAccess(context, path, leak.target);
  return [{ ...access, path, view: leak.view, keys, mayReport: mayReport && keys.length > 0 }];
}

/** The secret keys that the bot has replaced at neither path since the copy. Undefined if the source can't be read. */
async function findSharedKeys(
  context: Context,
  copy: Versioned,
  { path, version, sourceVersion, keys }: CopyOrigin,
): Promise<readonly KeyName[] | undefined> {
  const { vault, call } = context;
  const isKept = (metadata: Versioned, key: KeyName, since: number): boolean =>
    versionsThatWrote(metadata, key).every((each) => each <= since);
  try {
    const original = await vault.metadata(path, call);
    const { names } = findLeaves(await readKeyTree(vault, path, call));
    const locations = readLocations(copy, names);
    return names
      .filter((key) => (keys.length === 0 || keys.includes(key)) && locations.get(key) !== 'not-secret')
      .filter((key) => isKept(copy, key, version) && isKept(original, key, sourceVersion));
  } catch (error) {
    return isKnownError(error, 'vault-missing', 'vault-deleted') ? [] : fallBackTo(undefined, call)(error);
  }
}

async function findAccess(
  context: Context,
  path: VaultPath,
  copyTarget: string,
): Promise<Pick<LeakedSource, 'target' | 'name' | 'isOwn' | 'mayReport'>> {
  const { permissions, actor, vault, call } = context;
  const stored = await lastReadersOf(context)
    .get(call)
    .then((each) => (each?.rejected ? undefined : (each?.record ?? [])), fallBackTo(undefined, call));
  const readers = stored?.find((each) => each.path === path)?.readers ?? [];
  const maySee = maySeePath(context, { path, readers, areReadersUnknown: stored === undefined });
  // The to-do list shows a path to its target's namespace, so only a last reader may be the target.
  const target = readers
    .map(formatObjectName)
    .find((each) =>
      permissions.allows(actor, 'rotate', { namespace: namespaceOf(each), path, isChosen: true }),
    );
  return {
    target: target ?? copyTarget,
    name: maySee ? `${vault.mount}/${path}` : undefined,
    isOwn: readers.some(
      ({ namespace, hasOwnStore }) => !hasOwnStore && namespace === namespaceOf(copyTarget),
    ),
    mayReport: maySee && target !== undefined,
  };
}
