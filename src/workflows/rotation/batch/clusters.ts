/** Keeps a batch from replacing values without a cluster, or from reporting success for a cluster that it missed. */

import { uniqueHolders } from '../../../changes/delivery/other-holders.ts';
import { clusterNotLoaded, waitForClusters } from '../../../changes/delivery/plan/loading-clusters.ts';
import { addedCluster } from '../../../changes/delivery/rollout-order.ts';
import type { StepContext } from '../../../engine/operation.ts';
import type { BatchState } from './state.ts';

/**
 * Waits for the clusters that use the mount, and stops the batch if one doesn't load. The batch would otherwise
 * replace one value after another without finding out whether the apps in that cluster still work.
 */
export async function requireLoadedClusters(context: StepContext<BatchState>): Promise<void> {
  const missing = await waitForClusters(context);
  if (missing === undefined) return;
  throw clusterNotLoaded(
    missing,
    `Press Continue when cluster ${missing.name} is available again. If a rotation can’t wait, run it separately.`,
  );
}

/**
 * Marks as unverifiable each cluster that was added to the configuration after the batch was planned. The finished
 * items weren't delivered there, and the secrets that only this cluster reads weren't selected. Safe to repeat.
 */
export function reportClustersAddedToBatch(context: StepContext<BatchState>): void {
  const { fleet, state } = context;
  // A batch that was planned before `clusters` was configured covers only the bot's own cluster.
  const planned = state.clusters ?? (state.spansClusters ? fleet.clusters : [fleet.home]);
  const added = fleet.clusters.filter((name) => !planned.includes(name)).map(addedCluster);
  if (added.length > 0) context.update({ others: [...uniqueHolders([...added, ...(state.others ?? [])])] });
}
