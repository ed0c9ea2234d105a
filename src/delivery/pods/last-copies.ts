/** Finds the workloads whose pods may have the only copy of a value, because their Secret has synced since Vault lost data. */

import type { Context } from '../../engine/operation.ts';
import type { SyncedSecret } from '../../ports/secret-sync.ts';
import { valueReadAt } from '../../verdict/pod-values.ts';
import { type ObservedConsumer, observeConsumers } from '../observe-pods.ts';

/**
 * `syncedAt` returns the time of a Secret's first sync since the loss, and is undefined if there was no loss. A workload
 * counts until all its pods have restarted, and if they can't be listed.
 */
export async function findLastCopies(
  context: Pick<Context, 'workloads' | 'call'>,
  syncedAt: ((reader: SyncedSecret) => string | undefined) | undefined,
  readers: readonly SyncedSecret[],
): Promise<readonly ObservedConsumer[]> {
  if (syncedAt === undefined) return [];
  const consumers = readers
    .filter((reader) => syncedAt(reader) !== undefined)
    .flatMap((reader) =>
      context.workloads
        .workloadsUsing(reader.namespace, reader.targetSecret)
        .map((workload) => ({ workload, reader })),
    );
  return (await observeConsumers(context, consumers)).filter(({ reader, pods = [] }) => {
    const at = Date.parse(syncedAt(reader) ?? '');
    return 'code' in pods || pods.some((pod) => (valueReadAt(pod) ?? Number.POSITIVE_INFINITY) <= at);
  });
}
