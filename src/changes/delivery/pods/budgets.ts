/** Finds the workloads that may share a PodDisruptionBudget. */

import type { Call } from '../../../core/async/call.ts';
import { readToDecide } from '../../../core/async/decision.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import { runsPods, type Workloads } from '../../../core/ports/workloads.ts';
import { type ConsumerProgress, formatWorkload } from '../state.ts';
import { workloadNameOf } from '../steps/prepare.ts';

const maxConcurrentLists = 16;

/** The budgets of one workload. */
export interface Budgets {
  readonly namespace: string;
  /** As `namespace/name`. Undefined if the bot can't tell. */
  readonly names: readonly string[] | undefined;
}

export interface BudgetContext {
  readonly workloads: Pick<Workloads, 'budgetsOf'>;
  readonly call: Call;
}

/** Returns the budgets of each workload that runs pods. */
export async function findBudgets(
  context: BudgetContext,
  consumers: readonly ConsumerProgress[],
): Promise<ReadonlyMap<string, Budgets>> {
  const workloads = consumers.filter((each) => runsPods(each.kind));
  const found = await mapConcurrently(workloads, maxConcurrentLists, async (each) => {
    const { namespace } = each;
    const names = await readToDecide(context.call, 'listing PodDisruptionBudgets', (call) =>
      context.workloads.budgetsOf(workloadNameOf(each), call),
    ).catch(fallBackTo(undefined, context.call));
    return [
      formatWorkload(each),
      { namespace, names: names?.map((name) => `${namespace}/${name}`) },
    ] as const;
  });
  return new Map(found);
}

/** Like `findBudgets`, but a workload that is alone in its namespace shares none, and costs no request. */
export function findSharedBudgets(
  context: BudgetContext,
  consumers: readonly ConsumerProgress[],
): Promise<ReadonlyMap<string, Budgets>> {
  const groups = Map.groupBy(
    consumers.filter(({ kind }) => runsPods(kind)),
    ({ namespace }) => namespace,
  );
  return findBudgets(context, [...groups.values()].filter(({ length }) => length > 1).flat());
}

/** Whether both are known to be under the same budget. */
export function shareBudget(one: Budgets | undefined, other: Budgets | undefined): boolean {
  return one?.names?.some((name) => other?.names?.includes(name)) === true;
}

/**
 * Returns the function that names the queues in which a workload takes turns. Each budget has one. An unknown budget
 * may be any of its namespace, so all budgets there share one queue.
 */
export function budgetQueues(all: readonly Budgets[]): (own: Budgets) => readonly string[] {
  const unknown = new Set(all.flatMap(({ namespace, names }) => (names === undefined ? namespace : [])));
  return ({ namespace, names }) =>
    names === undefined || (names.length > 0 && unknown.has(namespace)) ? [namespace] : names;
}
