/** Remembers which ExternalSecrets last synced each path. It is a signed record, because anyone may forge Vault's metadata. */

import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { QualifiedNamespace, ResourceName, VaultPath } from '../../core/names/names.ts';
import { otherVaultName, type Viewpoint } from '../../core/ports/fleet.ts';
import type { SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { RecordKind, RecordStore, Records } from '../../engine/records/records.ts';
import { hasRoomToGrow } from '../../engine/records/text.ts';

export const maxLastReaders = 10;

const maxStored = 1_000;

const LastReader = z.strictObject({
  namespace: QualifiedNamespace,
  name: ResourceName,
  targetSecret: ResourceName,
  /** Threat: a team syncs from its own server, and then points its SecretStore at this Vault. It stays Ready. */
  hasOwnStore: z.boolean().optional(),
});

const PathMemory = z.strictObject({
  path: VaultPath,
  readers: z.array(LastReader).max(maxLastReaders),
  /** When the bot first saw it without a reader, in milliseconds. */
  unreadSince: z.number().optional(),
  isAnnounced: z.literal(true).optional(),
});

export type PathMemory = z.infer<typeof PathMemory>;

export const lastReaders: RecordKind<PathMemory[]> = {
  name: 'optional-last-readers',
  schema: z.array(PathMemory).max(maxStored),
  replacesUnsigned: true,
};

export function lastReadersOf({
  records,
  fleet,
  view,
}: Viewpoint & { readonly records: RecordStore }): Records<PathMemory[]> {
  const mount = JSON.stringify([otherVaultName(fleet, view), view.mount]);
  return records.of({
    ...lastReaders,
    instance: createHash('sha256').update(mount).digest('hex').slice(0, 12),
  });
}

/** Threat: a team claims a path by naming it, in a new ExternalSecret or in one that is still Ready from its last spec. */
function hasSynced({ ready, secretHolds }: SyncedSecret): boolean {
  return ready.status === 'True' && ready.reason === 'SecretSynced' && secretHolds === undefined;
}

function findSyncedPaths(secretSync: SecretSync): ReadonlyMap<VaultPath, PathMemory['readers']> {
  const withStore = new Set(secretSync.stores('any-mount').map(({ namespace }) => namespace));
  const synced = new Map<VaultPath, PathMemory['readers']>();
  for (const secret of secretSync.externalSecrets().filter(hasSynced))
    for (const path of pathsOf(secret)) {
      const { namespace, name, targetSecret } = secret;
      const reader = { namespace, name, targetSecret, hasOwnStore: withStore.has(namespace) };
      const others = synced.get(path) ?? [];
      if (others.length < maxLastReaders) synced.set(path, others.concat(reader));
    }
  return synced;
}

/** Updates `known` from the caches, and returns whether it has changed. */
export function trackReaders(
  known: Map<VaultPath, PathMemory>,
  secretSync: SecretSync,
  now: number,
): boolean {
  const synced = findSyncedPaths(secretSync);
  const changed: PathMemory[] = [];
  for (const [path, readers] of synced)
    if (!isDeepStrictEqual(known.get(path), { path, readers })) changed.push({ path, readers });
  for (const { path, readers, unreadSince } of known.values()) {
    if (synced.has(path)) continue;
    const isUnread = secretSync.readersOf(path).length === 0;
    if (isUnread !== (unreadSince !== undefined))
      changed.push({ path, readers, ...(isUnread && { unreadSince: now }) });
  }
  for (const each of changed) known.set(each.path, each);
  return changed.length > 0;
}

/** Returns the paths that fit into a Lease. Unread paths that don't fit are also removed from `known`. */
export function trimToRecord(known: Map<VaultPath, PathMemory>): PathMemory[] {
  const rank = ({ unreadSince, isAnnounced }: PathMemory): number =>
    isAnnounced ? 2 : Number(unreadSince === undefined);
  const all = [...known.values()].toSorted((a, b) => rank(a) - rank(b));
  let size = maxStored;
  while (!hasRoomToGrow(all.slice(0, size))) size = Math.floor(size / 2);
  for (const { path, unreadSince } of all.slice(size)) if (unreadSince !== undefined) known.delete(path);
  return all.slice(0, size);
}
