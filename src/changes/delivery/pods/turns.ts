/** Makes the workloads that share a PodDisruptionBudget restart in turn, because rollouts ignore budgets. */

import { isRecoverable } from '../../../core/async/interruption.ts';
import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import { runsPods } from '../../../core/ports/workloads.ts';
import { type ConsumerProgress, formatWorkload, isUnfinished } from '../state.ts';
import { workloadNameOf } from '../steps/prepare.ts';
import type { RecheckContext } from './recheck.ts';

const listTimeoutMs = 5_000;

const maxConcurrentLists = 16;

/** Waits for a workload's turn, and returns the function that ends it. */
type TakeTurn = (consumer: ConsumerProgress) => Promise<() => void>;

/** Only the bot's own restarts can be delayed. A workload that is alone in its namespace costs no request. */
export async function planTurns(
  context: RecheckContext,
  consumers: readonly ConsumerProgress[],
): Promise<TakeTurn> {
  const restarted = consumers.filter(
    (each) => each.by === 'bot' && runsPods(each.kind) && isUnfinished(each),
  );
  const neighbours = [...Map.groupBy(restarted, ({ namespace }) => namespace).values()]
    .filter(({ length }) => length > 1)
    .flat();
  const call = neighbours.length === 0 ? context.call : context.within(listTimeoutMs);
  const found = await mapConcurrently(neighbours, maxConcurrentLists, async (each) => {
    const names = await context.workloads.budgetsOf(workloadNameOf(each), call).catch((error: unknown) => {
      if (!isRecoverable(error, context.call)) throw error;
      return [];
    });
    return [formatWorkload(each), names.map((name) => `${each.namespace}/${name}`)] as const;
  });
  const budgets = new Map(found);
  const lastTurns = new Map<string, Promise<void>>();
  return async (consumer) => {
    const own = budgets.get(formatWorkload(consumer)) ?? [];
    const earlier = own.flatMap((budget) => lastTurns.get(budget) ?? []);
    const turn = Promise.withResolvers<void>();
    for (const budget of own) lastTurns.set(budget, turn.promise);
    await Promise.all(earlier);
    return turn.resolve;
  };
}
