/** Finds a version that a Secret or running pods may have, and whose keys Vault can't list. */

import type { Call } from '../../core/async/call.ts';
import type { VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Workloads } from '../../core/ports/workloads.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import { hasOutsideWrites } from '../../keys/metadata/values/records.ts';
import { takesWhole } from '../../keys/selection/removed.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import { consumersOfReaders, observeConsumers } from '../delivery/observe-pods.ts';
import { hasOlderValues, newestVersion } from '../holders/newest-value.ts';
import { isBehind } from '../holders/workload-values.ts';

/**
 * Returns the version before someone else's write, if Vault has destroyed or dropped it, and a Secret to sync or a pod to
 * restart is older than that write. If the write removed a key, they have its last copy.
 */
export async function findDestroyedVersionInUse(
  context: { readonly workloads: Pick<Workloads, 'pods' | 'workloadsUsing'>; readonly call: Call },
  { path, metadata }: { readonly path: VaultPath; readonly metadata: Dated },
  { synced, restarted }: Readonly<Record<'synced' | 'restarted', readonly SyncedSecret[]>>,
): Promise<number | undefined> {
  const delivered = pathStateOf(metadata).delivered ?? 1;
  const kept = metadata.versions.filter(({ state }) => state !== 'destroyed').map(({ version }) => version);
  const writes = kept.filter(
    (each) => each > delivered && !kept.includes(each - 1) && hasOutsideWrites(metadata, each - 1, each),
  );
  if (writes.length === 0) return undefined;
  const write = Math.max(...writes);
  const written = newestVersion(path, { ...metadata, currentVersion: write });
  const isTaker = (reader: SyncedSecret): boolean => takesWhole(reader, path);
  if (synced.filter(isTaker).some((each) => hasOlderValues(each, written))) return write - 1;
  const takers = restarted.filter(isTaker);
  const consumers = await observeConsumers(context, consumersOfReaders(context.workloads, takers));
  return consumers.some((each) => isBehind(each, written, 'no')) ? write - 1 : undefined;
}
