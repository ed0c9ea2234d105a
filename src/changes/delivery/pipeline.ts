/**
 * The parts of a delivery, from which each operation lists its steps: prepare → write → sync → restart → verify. Each
 * may run again after a crash. operations/version/steps.ts has the list for a KV version.
 */

import type { VaultWrite } from '../../core/ports/secret-sync.ts';
import type { OperationStep, StepContext } from '../../engine/operation.ts';
import { waitForPlannedClusters } from './plan/loading-clusters.ts';
import { recheckDelivery } from './recheck-delivery.ts';
import { deliverInOrder, reportAddedClusters, splitByCluster } from './rollout-order.ts';
import { type DeliveryState, hasFailure } from './state.ts';
import { prepareDelivery, refreshBaselines } from './steps/prepare.ts';
import { restartConsumers } from './steps/restart.ts';
import { syncReaders } from './steps/sync.ts';

/** Records the state of everything that reacts to a Secret. `isUnwritten` is set if a write to Vault is still to come. */
export async function prepareClusters(
  context: StepContext<DeliveryState>,
  isUnwritten = false,
): Promise<void> {
  await waitForPlannedClusters(context, isUnwritten);
  await prepareDelivery(context, isUnwritten || !context.isResumed);
}

/**
 * Restarts the first cluster's workloads, and waits for their new pods to settle. Each further cluster is then synced and
 * restarted in turn. `restart` gets one cluster's part of the state.
 */
export function restartClusters<State extends DeliveryState>(
  context: StepContext<State>,
  written?: VaultWrite,
  restart: OperationStep<State>['run'] = restartConsumers,
): Promise<void> {
  reportAddedClusters(context);
  return deliverInOrder(splitByCluster(context), async (cluster, isFirst) => {
    if (!isFirst) await refreshBaselines(cluster).then(() => syncReaders(cluster, written));
    await restart(cluster);
    // A workload that finished early may have failed while the others were still restarting.
    const { state } = context;
    if (!hasFailure(state) && state.consumers.filter((each) => each.state === 'ready').length > 1)
      await recheckDelivery(context, async () => undefined);
  });
}
