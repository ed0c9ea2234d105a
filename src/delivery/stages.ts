/** Delivers a value to one cluster at a time, in rollout order. */

import { clusterOf } from '../core/cluster-names.ts';
import type { ClusterName } from '../core/names.ts';
import type { StepContext } from '../engine/operation.ts';
import { skippedLabel } from './restart-decision.ts';
import type { DeliveryState } from './state.ts';
import { hasFailure, isUnfinished, isUpToDate } from './state.ts';

type Item = { readonly namespace: string };

/** One cluster's part of a delivery. Its context shows and saves only that cluster's ExternalSecrets and workloads. */
export interface DeliveryStage<State> {
  readonly cluster: ClusterName | undefined;
  readonly context: StepContext<State>;
}

/**
 * Splits a delivery by cluster. There is always at least one stage.
 *
 * A database password is delivered everywhere at once, because the database stops accepting the old one, and a cluster
 * that had to wait would be locked out. `isPassword` marks one that Vault itself sets.
 */
export function stagesOf<State extends DeliveryState>(
  context: StepContext<State>,
  isPassword: boolean,
): readonly [DeliveryStage<State>, ...DeliveryStage<State>[]] {
  const whole = { cluster: undefined, context };
  if (context.fleet === undefined || isPassword) return [whole];
  const { readers, databaseUsers } = context.state;
  const clusterOfItem = ({ namespace }: Item) => clusterOf(namespace) ?? context.view?.focus;
  const used = new Set(readers.map(clusterOfItem));
  if (used.size < 2 || databaseUsers.length > 0) return [whole];
  // A cluster that was removed from the configuration comes last, so that it doesn't hold up the others.
  const [first = whole, ...rest] = [...new Set([...context.fleet.clusters, ...used])]
    .filter((cluster) => used.has(cluster))
    .map((cluster) => ({ cluster, context: narrow(context, (item) => clusterOfItem(item) === cluster) }));
  return [first, ...rest];
}

function narrow<State extends DeliveryState>(
  context: StepContext<State>,
  isInStage: (item: Item) => boolean,
): StepContext<State> {
  const merge = <T extends Item>(all: readonly T[], changed: readonly T[]): T[] => {
    const next = changed.values();
    return all.map((item) => (isInStage(item) ? (next.next().value ?? item) : item));
  };
  const widen = (change: Partial<State>): Partial<State> => {
    const { readers, consumers } = context.state;
    return {
      ...change,
      ...(change.readers && { readers: merge(readers, change.readers) }),
      ...(change.consumers && { consumers: merge(consumers, change.consumers) }),
    };
  };
  return {
    ...context,
    get state() {
      const { state } = context;
      return {
        ...state,
        readers: state.readers.filter(isInStage),
        consumers: state.consumers.filter(isInStage),
      };
    },
    save: (change) => context.save(widen(change)),
    show: (change) => context.show(widen(change)),
  };
}

/**
 * Runs `deliver` for each stage, and stops at the first one that fails. The later ones are then marked as skipped.
 * Safe to repeat, because each stage's result is saved before the next one starts.
 */
export async function deliverInStages<State extends DeliveryState>(
  stages: readonly DeliveryStage<State>[],
  deliver: (context: StepContext<State>, isFirst: boolean) => Promise<void>,
): Promise<void> {
  for (const [index, { cluster, context }] of stages.entries()) {
    await deliver(context, index === 0);
    const later = stages.slice(index + 1);
    if (later.length === 0) return;
    if (blocksLaterStages(context.state, context.view?.only)) {
      for (const stage of later) holdBack(stage.context, cluster);
      return;
    }
    await context.save({});
  }
}

/** A stage in which nothing got the value hasn't tested it. That is expected if the user named another cluster. */
export function blocksLaterStages(state: DeliveryState, only?: ClusterName): boolean {
  const isUntested = state.readers.length > 0 && !state.readers.some(isUpToDate);
  return hasFailure(state) || (isUntested && only === undefined);
}

function holdBack(context: StepContext<DeliveryState>, failed: ClusterName | undefined): void {
  const { readers, consumers } = context.state;
  const reason = `cluster ${failed} comes first, and didn’t finish`;
  context.show({
    readers: readers.map((each) =>
      isUnfinished(each)
        ? { ...each, state: 'skipped', why: `sync not requested: ${reason}`, isHeldBack: true }
        : each,
    ),
    consumers: consumers.map((each) =>
      isUnfinished(each) ? { ...each, state: 'skipped', why: `${skippedLabel(each)}: ${reason}` } : each,
    ),
  });
}
