/** Makes the workloads that share a PodDisruptionBudget restart in turn, because rollouts ignore budgets. */

import { isRecoverable } from '../../../core/async/interruption.ts';
import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import { runsPods } from '../../../core/ports/workloads.ts';
import { isFailure, isUnrelatedToValue } from '../../../core/reasons/pods.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import { type ConsumerProgress, formatWorkload, isUnfinished } from '../state.ts';
import { workloadNameOf } from '../steps/prepare.ts';
import type { RecheckContext } from './recheck.ts';

const listTimeoutMs = 5_000;

const maxConcurrentLists = 16;

/** Stands for the budgets that couldn't be listed, so that their workloads take turns. No object can have this name. */
const unlisted = '?';

export interface Turn {
  /** A workload under the same budget that is down, and that this restart can't cure. */
  readonly blockedBy: string | undefined;
  /** Lets the next workload restart. `reason` is why this one's rollout has ended, if it has. */
  readonly end: (reason?: Reason) => void;
}

/** Returns the budgets of each workload that restarts, as `namespace/name`. */
export async function findBudgets(
  context: RecheckContext,
  consumers: readonly ConsumerProgress[],
): Promise<ReadonlyMap<string, readonly string[]>> {
  const restarted = consumers.filter((each) => runsPods(each.kind) && isUnfinished(each));
  const call = restarted.length === 0 ? context.call : context.within(listTimeoutMs);
  const found = await mapConcurrently(restarted, maxConcurrentLists, async (each) => {
    const names = await context.workloads.budgetsOf(workloadNameOf(each), call).catch((error: unknown) => {
      if (!isRecoverable(error, context.call)) throw error;
      return [unlisted];
    });
    return [formatWorkload(each), names.map((name) => `${each.namespace}/${name}`)] as const;
  });
  return new Map(found);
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
  const lastTurns = new Map<string, Promise<void>>();
  const down = new Map<string, string>();
  return async (consumer) => {
    const own = budgets.get(formatWorkload(consumer)) ?? [];
    const earlier = own.flatMap((budget) => lastTurns.get(budget) ?? []);
    const turn = Promise.withResolvers<void>();
    for (const budget of own) lastTurns.set(budget, turn.promise);
    await Promise.all(earlier);
    return {
      blockedBy: mayStillServe(consumer) ? own.flatMap((budget) => down.get(budget) ?? [])[0] : undefined,
      end(reason) {
        if (isFailure(reason) && reason.serving === 0 && isUnrelatedToValue(reason))
          for (const budget of own.filter((each) => !each.endsWith(unlisted)))
            down.set(budget, formatWorkload(consumer));
        turn.resolve();
      },
    };
  };
}

/** A workload that doesn't work has nothing to lose by a restart, which may be its cure. */
function mayStillServe({ state, before }: ConsumerProgress): boolean {
  return state === 'waiting' && before?.health !== 'failing' && before?.health !== 'starting';
}
