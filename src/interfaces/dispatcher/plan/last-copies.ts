/** Tells a command which workloads may have the only copy of a value that Vault has lost, and warns before it restarts one. */

import { findLastCopies } from '../../../changes/delivery/pods/last-copies.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { locateName, qualifiedName } from '../../../core/names/locate.ts';
import { ClusterName } from '../../../core/names/names.ts';
import type { PlanStep } from '../../../core/plan.ts';
import type { Consumer } from '../../../engine/permissions/visible-secrets.ts';
import { syncTimesIn } from '../../../features/incidents/data/synced.ts';
import type { CommandContext } from '../command.ts';

/** `listWorkloads` returns names like those of `nameUsersOf`. If the check fails, this adds a note, and returns undefined. */
export async function checkLastCopies(
  context: CommandContext,
  listWorkloads: () => readonly string[] | Promise<readonly string[]>,
): Promise<readonly Consumer[] | undefined> {
  const reading = context.losses().then(syncTimesIn);
  if (await reading.then(({ size }) => size === 0).catch(() => false)) return [];
  const workloads = await listWorkloads();
  if (workloads.length === 0) return [];
  try {
    return await findLastCopies(context, await reading, workloads);
  } catch (error) {
    if (!isRecoverable(error, context.call)) throw error;
    context.addNote?.('last-copies-unchecked', error.problem);
    return undefined;
  }
}

export function nameLastCopies(
  { permissions, actor }: CommandContext,
  copies: readonly Consumer[],
): readonly string[] {
  return copies.map(({ workload }) =>
    permissions.allows(actor, 'read', { namespace: workload.namespace })
      ? formatWorkload(workload)
      : 'a workload in another namespace',
  );
}

export async function noteEndangeredCopies(
  context: CommandContext,
  listSteps: () => Promise<readonly PlanStep[]>,
): Promise<void> {
  const copies = await checkLastCopies(context, async () =>
    (await listSteps())
      .filter(({ action }) => action === 'restart')
      .map(
        ({ kind, name, cluster }) =>
          `${kind} ${qualifiedName(locateName({ focus: ClusterName.safeParse(cluster).data }, name))}`,
      ),
  );
  if (copies?.length) context.addNote?.('restarts-last-copies', ...nameLastCopies(context, copies));
}
