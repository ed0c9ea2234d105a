/** Delivers a value to one cluster at a time, in rollout order. */

import { type Focus, locate } from '../../core/names/locate.ts';
import type { ClusterName } from '../../core/names/names.ts';
import { clusterKind } from '../../core/ports/other-holders.ts';
import type { SkipCause } from '../../core/reasons/skips.ts';
import { narrowContext } from '../../engine/child.ts';
import type { StepContext } from '../../engine/operation.ts';
import { uniqueHolders } from './other-holders.ts';
import { mayRestart, skipRestart } from './plan/restart-decision.ts';
import { hasSwitched } from './pods/servers.ts';
import {
  type DeliveryState,
  hasFailure,
  isUnfinished,
  isUpToDate,
  type OtherHolder,
  type ReaderProgress,
  unverifiableHolder,
} from './state.ts';

type Item = { readonly namespace: string };

/** One cluster's part of a delivery. Its context shows and saves only that cluster's ExternalSecrets and workloads. */
export interface ClusterDelivery<State> {
  readonly cluster: ClusterName | undefined;
  readonly context: StepContext<State>;
}

/**
 * Returns the clusters of a delivery in the order in which they get the value, or an empty list if they all get it at
 * once. Passwords go to all clusters at once, because the database stops accepting the old one, and apps in a cluster
 * that had to wait would be locked out.
 */
export function clustersInRolloutOrder(
  { readers, databaseUsers, ignoresRolloutOrder }: DeliveryState,
  view: Focus,
  rolloutOrder: readonly ClusterName[] = [],
): readonly (ClusterName | undefined)[] {
  const used = new Set(readers.map((each) => locate(view, each).cluster));
  if (used.size < 2 || databaseUsers.length > 0 || ignoresRolloutOrder === true) return [];
  // A cluster that was removed from the configuration comes last, so that it doesn't hold up the others.
  return [...new Set([...rolloutOrder, ...used])].filter((cluster) => used.has(cluster));
}

/** Splits a delivery by cluster. There is always at least one part. */
export function splitByCluster<State extends DeliveryState>(
  context: StepContext<State>,
): readonly [ClusterDelivery<State>, ...ClusterDelivery<State>[]] {
  const whole = { cluster: undefined, context };
  const { fleet, view } = context;
  const [first = whole, ...rest] = clustersInRolloutOrder(context.state, view, fleet.clusters).map(
    (cluster) => ({
      cluster,
      context: narrow(context, (each) => locate(view, each).cluster === cluster),
    }),
  );
  return [first, ...rest];
}

function narrow<State extends DeliveryState>(
  context: StepContext<State>,
  isInCluster: (item: Item) => boolean,
): StepContext<State> {
  const merge = <T extends Item>(all: readonly T[], changed: readonly T[]): T[] => {
    const next = changed.values();
    return all.map((item) => (isInCluster(item) ? (next.next().value ?? item) : item));
  };
  return narrowContext<State, State>(context, {
    read: (state) => ({
      ...state,
      readers: state.readers.filter(isInCluster),
      consumers: state.consumers.filter(isInCluster),
      hasSwitchedElsewhere: state.consumers.some((each) => !isInCluster(each) && hasSwitched(each)),
    }),
    write: ({ readers, consumers }, change) => ({
      ...change,
      ...(change.readers && { readers: merge(readers, change.readers) }),
      ...(change.consumers && { consumers: merge(consumers, change.consumers) }),
    }),
  });
}

/**
 * Runs `deliver` for each cluster, and stops at the first one that fails. The later ones are then marked as skipped.
 * Safe to repeat, because each cluster's result is saved before the next one starts.
 */
export async function deliverInOrder<State extends DeliveryState>(
  deliveries: readonly ClusterDelivery<State>[],
  deliver: (context: StepContext<State>, isFirst: boolean) => Promise<void>,
): Promise<void> {
  for (const [index, { context }] of deliveries.entries()) {
    await deliver(context, index === 0);
    const later = deliveries.slice(index + 1);
    if (later.length === 0) return;
    const failed = deliveries
      .slice(0, index + 1)
      .find((delivery) => blocksLaterClusters(delivery.context.state, isLeftOut(delivery.context)));
    if (failed !== undefined) {
      for (const delivery of later) holdBack(delivery.context, failed.cluster);
      return;
    }
    await context.save({});
  }
}

/**
 * Whether this cluster is outside the user's request: they limited the command to one cluster, or have no permission
 * to change anything in this one.
 */
function isLeftOut({ state, view, permissions, actor }: StepContext<DeliveryState>): boolean {
  const mayChange = ({ namespace }: ReaderProgress): boolean =>
    permissions.allows(actor, 'sync', { namespace }) || mayRestart(permissions, actor, namespace);
  return view.only !== undefined || !state.readers.some(mayChange);
}

/**
 * Whether a cluster's result must stop the delivery to later clusters. It must if something failed. It also must if no
 * ExternalSecret got the value, because the value is then untested, unless the cluster `isOptional`.
 */
export function blocksLaterClusters(state: DeliveryState, isOptional = false): boolean {
  const isUntested = state.readers.length > 0 && !state.readers.some(isUpToDate);
  return hasFailure(state) || (isUntested && !isOptional);
}

function holdBack(context: StepContext<DeliveryState>, failed: ClusterName | undefined): void {
  const { readers, consumers } = context.state;
  const cause: SkipCause = { code: 'earlier-cluster-failed', cluster: failed };
  context.update({
    readers: readers.map((each) =>
      isUnfinished(each)
        ? { ...each, state: 'skipped', reason: { code: 'sync-skipped', cause }, isHeldBack: true }
        : each,
    ),
    consumers: consumers.map((each) => (isUnfinished(each) ? skipRestart(each, cause) : each)),
  });
}

/**
 * Marks as unverifiable each cluster that was added to the configuration after the delivery was planned, because
 * nothing was synced there. This can only happen if a bot pod with a newer configuration took over the operation.
 * Safe to repeat.
 */
export function reportAddedClusters(context: StepContext<DeliveryState>): void {
  const { clusters } = context.cluster.health();
  // A journal that was written before `clusters` was configured lists no clusters. Its plan covers only the bot's own
  // cluster, which is the `focus` here.
  const focus = context.view.focus;
  const { clusters: planned = focus && [focus], others = [] } = context.state;
  if (clusters === undefined || planned === undefined) return;
  const added = clusters.filter((name) => !planned.includes(name)).map(addedCluster);
  if (added.length > 0) context.update({ others: [...uniqueHolders([...added, ...others])] });
}

/** Returns the entry for a cluster that was added to the configuration after an operation was planned. */
export function addedCluster(name: ClusterName): OtherHolder {
  return unverifiableHolder({ kind: clusterKind, name, reason: { code: 'cluster-added', cluster: name } });
}
