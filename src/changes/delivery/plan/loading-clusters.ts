/**
 * Deals with clusters whose objects this bot pod hasn't listed yet, because the pod has just started or has never
 * reached them. Such a cluster is missing from every list of ExternalSecrets and workloads.
 */

import { decisionTimeoutMs } from '../../../core/async/decision.ts';
import { waitUntil } from '../../../core/async/poll.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import { locate } from '../../../core/names/locate.ts';
import type { ClusterName } from '../../../core/names/names.ts';
import type { Cluster } from '../../../core/ports/cluster.ts';
import { unreachableCluster } from '../../../core/ports/other-holders.ts';
import type { Context, StepContext } from '../../../engine/operation.ts';
import { type DeliveryState, isUnfinished, type OtherHolder, unverifiableHolder } from '../state.ts';

export interface UnloadedCluster {
  readonly name: ClusterName;
  readonly problem: string;
}

/**
 * Returns the clusters that aren't loaded, in rollout order. A planner must call this before it lists the
 * ExternalSecrets. If it asked afterwards, a cluster that finished loading in between would seem to have none.
 */
export function unloadedClusters(cluster: Pick<Cluster, 'health'>): readonly UnloadedCluster[] {
  const { unloaded = [], problemByCluster } = cluster.health();
  return unloaded.map((name) => ({ name, problem: problemByCluster?.get(name) ?? 'not loaded' }));
}

/** Returns the entry that keeps a delivery from counting as verified in this cluster. */
export function unloadedHolder({ name, problem }: UnloadedCluster): OtherHolder {
  return unverifiableHolder(unreachableCluster(name, problem));
}

/**
 * Waits a limited time until the clusters are loaded, and returns the first one that still isn't. By default, it
 * waits for all clusters that use the mount.
 */
export async function waitForClusters(
  context: Pick<Context, 'cluster' | 'clock' | 'call'>,
  isInvolved: (name: ClusterName) => boolean = () => true,
): Promise<UnloadedCluster | undefined> {
  const { cluster } = context;
  const findUnloaded = (): UnloadedCluster | undefined =>
    unloadedClusters(cluster).find(({ name }) => isInvolved(name));
  await waitUntil(context, { intervalMs: 100, timeoutMs: decisionTimeoutMs }, () => {
    const { ready, unloaded } = cluster.health();
    return unloaded === undefined ? ready : findUnloaded() === undefined;
  });
  return findUnloaded();
}

/**
 * Waits for the clusters that a delivery still has to update. They were loaded when it was planned, so this only
 * waits in a bot pod that took over. If the new value `isPending`, it throws cache-not-ready for a cluster that doesn't
 * load, so that the bot doesn't write a value that it can't deliver.
 */
export async function waitForPlannedClusters(
  context: StepContext<DeliveryState>,
  isPending: boolean,
): Promise<void> {
  const planned = context.state.readers
    .filter(isUnfinished)
    .flatMap((each) => locate(context.view, each).cluster ?? []);
  if (planned.length === 0) return;
  const missing = await waitForClusters(context, (name) => planned.includes(name));
  if (missing === undefined || !isPending) return;
  throw clusterNotLoaded(missing, `Try again when cluster ${missing.name} is available.`);
}

export function clusterNotLoaded({ name, problem }: UnloadedCluster, next: string): ChatelaineError {
  return new ChatelaineError({
    code: 'cache-not-ready',
    activity: `waiting for cluster ${name}`,
    problem: `Chatelaine has no current data from cluster ${name} (${problem})`,
    state: 'The new value was not written.',
    next,
  });
}
