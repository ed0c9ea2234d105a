/** Makes the workloads that share a PodDisruptionBudget restart in turn, because rollouts ignore budgets. */

import { runsPods } from '../../../core/ports/workloads.ts';
import { isFailure, isUnrelatedToValue } from '../../../core/reasons/pods.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import { type ConsumerProgress, formatWorkload, isUnfinished } from '../state.ts';
import { budgetQueues, findBudgets } from './budgets.ts';
import type { RecheckContext } from './recheck.ts';

export interface Turn {
  /** A workload under the same budget that is down, and that this restart can't cure. */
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
    (each) => each.by === 'bot' && runsPods(each.kind) && isUnfinished(each),
  );
  const neighbours = [...Map.groupBy(restarted, ({ namespace }) => namespace).values()]
    .filter(({ length }) => length > 1)
    .flat();
  const budgets = await findBudgets(context, neighbours);
  const queuesOf = budgetQueues([...budgets.values()]);
  const lastTurns = new Map<string, Promise<void>>();
  const down = new Map<string, string>();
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
      blockedBy: mayStillServe(consumer) ? known.flatMap((budget) => down.get(budget) ?? [])[0] : undefined,
      end(reason) {
        if (isFailure(reason) && reason.serving === 0 && isUnrelatedToValue(reason))
          for (const budget of known) down.set(budget, formatWorkload(consumer));
        turn.resolve();
      },
    };
  };
}

/** A workload that doesn't work has nothing to lose by a restart, which may be its cure. */
function mayStillServe({ state, before }: ConsumerProgress): boolean {
  return state === 'waiting' && before?.health !== 'failing' && before?.health !== 'starting';
}
