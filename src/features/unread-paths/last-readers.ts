/** Remembers which ExternalSecrets last synced each path. It is a signed record, because anyone may forge Vault's metadata. */

import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { qualifiedNamespace } from '../../core/names/locate.ts';
import { type PlainObjectName, QualifiedNamespace, ResourceName, VaultPath } from '../../core/names/names.ts';
import { otherVaultName, type Viewpoint } from '../../core/ports/fleet.ts';
import type { SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { RecordKind, RecordStore, Records } from '../../engine/records/records.ts';
import { hasRoomToGrow } from '../../engine/records/text.ts';

export const maxLastReaders = 10;

const maxStored = 1_000;

const maxSaveAttempts = 10;

const LastReader = z.strictObject({
  namespace: QualifiedNamespace,
  name: ResourceName,
  targetSecret: ResourceName,
  /** Threat: a team syncs from its own server, and then points its SecretStore at this Vault. It stays Ready. */
  hasOwnStore: z.boolean().optional(),
});

type LastReader = z.infer<typeof LastReader>;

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

type ReaderSource = Parameters<typeof lastReadersOf>[0] & { readonly call: Call };

function isNamed({ view }: Viewpoint, { namespace, name }: PlainObjectName, reader: LastReader): boolean {
  return reader.name === name && reader.namespace === qualifiedNamespace({ cluster: view.focus, namespace });
}

/** Lists the paths that an ExternalSecret with this name was the last to sync. An unreadable record names none. */
export async function pathsLastReadBy(
  source: ReaderSource,
  target: PlainObjectName,
): Promise<readonly VaultPath[]> {
  const known = (await lastReadersOf(source).get(source.call))?.record ?? [];
  return known.flatMap(({ path, readers }) =>
    readers.some((each) => isNamed(source, target, each)) ? path : [],
  );
}

/** Adds a reader that the watch may miss, because it only runs with `alerts`, and at intervals. Safe to repeat. */
export async function rememberReader(
  source: ReaderSource & { readonly secretSync: SecretSync },
  path: VaultPath,
  { targetSecret, ...target }: PlainObjectName & Pick<LastReader, 'targetSecret'>,
): Promise<void> {
  const { view, secretSync, call } = source;
  const namespace = qualifiedNamespace({ cluster: view.focus, namespace: target.namespace });
  const hasOwnStore = secretSync
    .stores('any-mount')
    .some((each) => each.namespace === namespace || each.namespace === target.namespace);
  const records = lastReadersOf(source);
  // The watch and other pull requests save the same record, often because of the same merge.
  for (let attempt = 0; attempt < maxSaveAttempts; attempt += 1) {
    const stored = await records.get(call);
    const known = new Map(stored?.record?.map((each) => [each.path, each]));
    const isKnown = known.get(path)?.readers.some((each) => isNamed(source, target, each));
    if (isKnown || stored?.rejected?.problem === 'unreadable') return;
    known.set(path, { path, readers: [{ namespace, name: target.name, targetSecret, hasOwnStore }] });
    if ((await records.save(stored, trimToRecord(known), call)) !== undefined) return;
  }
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
