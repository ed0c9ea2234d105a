/** Finds the workloads whose pods may have the only copy of a value, because their Secret has synced since Vault lost data. */

import { formatFullName } from '../../../core/names/locate.ts';
import { otherVaultName } from '../../../core/ports/fleet.ts';
import { startedAfter } from '../../../core/ports/pods.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { Context, View } from '../../../engine/operation.ts';
import type { Consumer } from '../../../engine/permissions/visible-secrets.ts';
import { mountViews } from '../../../engine/views.ts';
import { valueReadAt } from '../../verdict/pod-values.ts';
import { consumersOfReaders, observeConsumers } from '../observe-pods.ts';
import { formatWorkload } from '../state.ts';

/** Has an entry for each Vault that has lost data, which returns the time of a Secret's first sync since then. */
export type SyncTimes = ReadonlyMap<string | undefined, (reader: SyncedSecret) => string | undefined>;

/** Names the workloads that use these Secrets, as `formatWorkload` does in a view without a focus. */
export function nameUsersOf(
  { view, workloads }: Pick<View, 'view' | 'workloads'>,
  readers: readonly SyncedSecret[],
): readonly string[] {
  return readers
    .flatMap(({ namespace, targetSecret }) => workloads.workloadsUsing(namespace, targetSecret))
    .map((each) => `${each.kind} ${formatFullName(view, each)}`);
}

/**
 * Looks at every Secret of the `wanted` workloads, from any mount, because a restart affects them all. A workload counts
 * until all its pods have restarted, and if they can't be listed. The results are from views without a focus.
 */
export async function findLastCopies(
  { fleet, call }: Pick<Context, 'fleet' | 'call'>,
  times: SyncTimes,
  wanted: readonly string[],
): Promise<readonly Consumer[]> {
  const names = new Set(wanted);
  const found = mountViews(fleet).map(async ({ view, secretSync, workloads }) => {
    const syncedAt = times.get(otherVaultName(fleet, view));
    if (syncedAt === undefined || names.size === 0) return [];
    const synced = secretSync.externalSecrets().filter((reader) => syncedAt(reader) !== undefined);
    const consumers = consumersOfReaders(workloads, synced).filter(({ workload }) =>
      names.has(formatWorkload(workload)),
    );
    return (await observeConsumers({ workloads, call }, consumers)).filter(({ reader, pods = [] }) => {
      const at = Date.parse(syncedAt(reader) ?? '');
      return (
        'code' in pods ||
        pods.some((pod) => startedAfter(valueReadAt(pod) ?? Number.POSITIVE_INFINITY, at) !== 'yes')
      );
    });
  });
  return (await Promise.all(found)).flat();
}

export function nameLastCopies(
  { permissions, actor }: Pick<Context, 'permissions' | 'actor'>,
  copies: readonly Consumer[],
): readonly string[] {
  return copies.map(({ workload }) =>
    permissions.allows(actor, 'read', { namespace: workload.namespace })
      ? formatWorkload(workload)
      : 'a workload in another namespace',
  );
}
