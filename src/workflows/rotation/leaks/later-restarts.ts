/** Finds the restarts that a leak's manual steps will cause, and that nobody would expect. */

import type { PlanContext } from '../../../changes/delivery/plan/context.ts';
import { mayRestart } from '../../../changes/delivery/plan/restart-decision.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import { editedReadersOf, isOlderThanEdit } from '../../../changes/holders/older-pods.ts';
import { recipientsOfKeys } from '../../../changes/holders/recipients.ts';
import { attempt } from '../../../core/async/interruption.ts';
import type { KeyName, VaultPath } from '../../../core/names/names.ts';

/** Names the workloads with older pods that new values for these keys will restart. A failed search is listed instead, because it mustn't stop the report. */
export async function findLaterRestarts(
  context: PlanContext,
  path: VaultPath,
  keys: readonly KeyName[],
): Promise<readonly string[]> {
  if (keys.length === 0 || editedReadersOf(context, path).length === 0) return [];
  return attempt(context.call, async () => {
    const { consumers } = await recipientsOfKeys(context, { path, keys, risk: 'leak' });
    return consumers.flatMap(({ workload }) =>
      isOlderThanEdit(workload.restartWarning) &&
      mayRestart(context.permissions, context.actor, workload.namespace)
        ? formatWorkload(workload)
        : [],
    );
  }).recover(({ problem }) => [`Can’t tell which workloads use ${path}: ${problem}`]);
}
