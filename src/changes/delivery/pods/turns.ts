/** Makes the workloads that share a PodDisruptionBudget restart in turn, because rollouts ignore budgets. */

import { runsPods } from '../../../core/ports/workloads.ts';
import { isFailure, isUnrelatedToValue } from '../../../core/reasons/pods.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import { type ConsumerProgress, formatWorkload, isUnfinished } from '../state.ts';
import { budgetQueues, findBudgets } from './budgets.ts';
import type { RecheckContext } from './recheck.ts';

export interface Turn {
  /** A workload under the same budget that is still restarting, or is down for a reason that this restart can't cure. */
  readonly blockedBy: string | undefined;
  /** Lets the next workload restart. `reason` is why this one's rollout has ended, if it has. */
  readonly end: (reason?: Reason) => void;
}

/**
 * Returns the function that waits for a workload's turn. Only the bot's own restarts can be delayed. A workload that
 * is alone in its namespace costs no request.
 */
export async function planTurns(
  context: RecheckContext,
  consumers: readonly ConsumerProgress[],
): Promise<(consumer: ConsumerProgress) => Promise<Turn>> {
  const restarted = consumers.filter(
    (each) => each.by === 'bot' && runsPods(each.kind) && (isUnfinished(each) || usesUpBudget(each.reason)),
  );
  const neighbours = [...Map.groupBy(restarted, ({ namespace }) => namespace).values()]
    .filter(({ length }) => length > 1)
    .flat();
  const budgets = await findBudgets(context, neighbours);
  const queuesOf = budgetQueues([...budgets.values()]);
  const lastTurns = new Map<string, Promise<void>>();
  const usedUpBy = new Map<string, string>();
  const noteResult = (workload: string, reason: Reason | undefined): void => {
    if (usesUpBudget(reason))
      for (const budget of budgets.get(workload)?.names ?? []) usedUpBy.set(budget, workload);
  };
  // After a takeover, some rollouts have already ended.
  for (const each of neighbours) if (!isUnfinished(each)) noteResult(formatWorkload(each), each.reason);
  return async (consumer) => {
    const own = budgets.get(formatWorkload(consumer));
    const queues = own === undefined ? [] : queuesOf(own);
    // A restart is only withheld for a budget that is known to be shared.
    const known = own?.names ?? [];
    const earlier = queues.flatMap((queue) => lastTurns.get(queue) ?? []);
    const turn = Promise.withResolvers<void>();
    for (const queue of queues) lastTurns.set(queue, turn.promise);
    await Promise.all(earlier);
    return {
      blockedBy: mayStillServe(consumer)
        ? known.flatMap((budget) => usedUpBy.get(budget) ?? [])[0]
        : undefined,
      end(reason) {
        noteResult(formatWorkload(consumer), reason);
        turn.resolve();
      },
    };
  };
}

function usesUpBudget(reason: Reason | undefined): boolean {
  if (reason?.code === 'still-rolling-out') return true;
  return isFailure(reason) && reason.serving === 0 && isUnrelatedToValue(reason);
}

/** A workload that doesn't work has nothing to lose by a restart, which may be its cure. */
function mayStillServe({ state, before }: ConsumerProgress): boolean {
  return state === 'waiting' && before?.health !== 'failing' && before?.health !== 'starting';
}
