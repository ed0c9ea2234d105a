/** Makes the workloads that share a PodDisruptionBudget restart in turn, because rollouts ignore budgets. */

import { isFailure, isUnrelatedToValue } from '../../../core/reasons/pods.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import { type ConsumerProgress, formatWorkload, isUnfinished } from '../state.ts';
import { type BudgetContext, budgetQueues, findSharedBudgets, shareBudget } from './budgets.ts';
import { ServerRestarts } from './servers.ts';

export interface Turn {
  /** A workload under the same budget that has crashed, is still restarting, or is down for another reason. */
  readonly blockedBy: string | undefined;
  /** Whether it is known to have a budget. If not, the next workload only waits for its rollout, or its first crash. */
  readonly hasBudget: boolean;
  /** Lets the next workload restart. `reason` is why this one's restart has ended, if it has. */
  readonly end: (reason?: Reason) => void;
}

export interface Turns {
  take(consumer: ConsumerProgress): Promise<Turn>;
  /** Whether a workload isn't restarted while another, under the same budget, crashes. */
  readonly waitsFor: (waiting: string, crashing: string) => boolean;
}

/**
 * Returns the workloads whose restart can wait for a turn. Only the bot's own restarts can be delayed. Pods that a server
 * already refuses serve nobody, so waiting would only prolong the outage.
 */
function selectDelayable(consumers: readonly ConsumerProgress[], isLockedOut: boolean): ConsumerProgress[] {
  const servers = new ServerRestarts(consumers);
  return consumers.filter((each) => each.by === 'bot' && !isLockedOut && !servers.mustWait(each));
}

export async function planTurns(
  context: BudgetContext,
  consumers: readonly ConsumerProgress[],
  isLockedOut: boolean,
): Promise<Turns> {
  const restarted = selectDelayable(consumers, isLockedOut).filter(
    (each) => isUnfinished(each) || usesUpBudget(each),
  );
  const budgets = await findSharedBudgets(context, restarted);
  const queuesOf = budgetQueues([...budgets.values()]);
  const usedUpBy = new Map<string, string>();
  const noteResult = (result: ConsumerProgress): void => {
    const workload = formatWorkload(result);
    if (usesUpBudget(result))
      for (const budget of budgets.get(workload)?.names ?? []) usedUpBy.set(budget, workload);
  };
  // After a takeover, some rollouts have already ended.
  for (const each of restarted) if (!isUnfinished(each)) noteResult(each);
  const lastTurns = new Map<string, Promise<unknown>>();
  const waiting = new Map<string, { readonly earlier: Promise<unknown>; readonly end: () => void }>();
  const { serving = [], down = [] } = Object.groupBy(restarted.filter(isUnfinished), (each) =>
    isDown(each) ? 'down' : 'serving',
  );
  for (const each of [...down, ...serving]) {
    const own = budgets.get(formatWorkload(each));
    const queues = own === undefined ? [] : queuesOf(own);
    const earlier = Promise.all(queues.flatMap((queue) => lastTurns.get(queue) ?? []));
    const { promise, resolve: end } = Promise.withResolvers<void>();
    for (const queue of queues) lastTurns.set(queue, Promise.all([earlier, promise]));
    waiting.set(formatWorkload(each), { earlier: isDown(each) ? Promise.resolve() : earlier, end });
  }
  return {
    waitsFor: (name, crashing) => waiting.has(name) && shareBudget(budgets.get(name), budgets.get(crashing)),
    async take(consumer) {
      const name = formatWorkload(consumer);
      const turn = waiting.get(name);
      await turn?.earlier;
      waiting.delete(name);
      // A restart is only withheld for a budget that is known to be shared.
      const known = budgets.get(name)?.names ?? [];
      return {
        blockedBy: mayStillServe(consumer)
          ? known.flatMap((budget) => usedUpBy.get(budget) ?? [])[0]
          : undefined,
        hasBudget: known.length > 0,
        end(reason) {
          noteResult({ ...consumer, reason });
          turn?.end();
        },
      };
    },
  };
}

/** A pod that runs but isn't ready may be waiting for the other workloads. */
function usesUpBudget({ reason, mark }: ConsumerProgress): boolean {
  if (reason === undefined) return false;
  if (reason.code === 'still-rolling-out') return true;
  if (reason.code === 'rollout-replaced') return reason.serving === 0;
  if (!isFailure(reason)) return false;
  // A sync repeats a restart that has failed, with the same mark, and must get past it to those that were held back.
  const isRepeated = mark !== undefined && reason.before === 'failing';
  if (isRepeated && reason.serving > 0) return false;
  if (isUnrelatedToValue(reason)) return reason.serving === 0;
  return reason.code === 'pod-failing' && reason.problem.cause !== 'not-ready';
}

/** A workload that doesn't work has nothing to lose by a restart, which may be its cure. */
function mayStillServe({ state, before }: ConsumerProgress): boolean {
  return state === 'waiting' && before?.health !== 'failing' && before?.health !== 'starting';
}

/** Without a pod that serves, or with its restart under way, a workload waits for no other. */
function isDown(consumer: ConsumerProgress): boolean {
  return consumer.state !== 'waiting' || (!mayStillServe(consumer) && consumer.before?.startMs === undefined);
}

/** Adds to a plan which workloads take turns, and why others under a budget can't. */
export async function withTurnNotes(
  context: BudgetContext,
  consumers: readonly ConsumerProgress[],
  isLockedOut: boolean,
): Promise<ConsumerProgress[]> {
  const restarted = consumers.filter(({ by }) => by === 'bot' || by === 'reloader');
  const budgets = await findSharedBudgets(context, restarted);
  const delayable = new Set(selectDelayable(consumers, isLockedOut));
  return consumers.map((each) => {
    const own = budgets.get(formatWorkload(each));
    const members = own?.names?.length
      ? restarted.filter((other) => shareBudget(own, budgets.get(formatWorkload(other))))
      : [];
    if (members.length < 2) return each;
    const cause = members.some(({ by }) => by === 'reloader') ? 'reloader' : 'server';
    const preventedBy = members.every((member) => delayable.has(member)) ? undefined : cause;
    const reason: Reason =
      each.reason?.code === 'single-replica'
        ? { ...each.reason, budget: { preventedBy } }
        : (each.reason ?? { code: 'shares-budget', preventedBy });
    return { ...each, reason };
  });
}
