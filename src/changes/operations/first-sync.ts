/** The sync step of every operation that delivers a value. */

import type { VaultWrite } from '../../core/ports/secret-sync.ts';
import type { StepContext } from '../../engine/operation.ts';
import { splitByCluster } from '../delivery/rollout-order.ts';
import type { DeliveryState } from '../delivery/state.ts';
import { syncReaders } from '../delivery/steps/sync.ts';
import { type RemovalRules, recordRemovals } from '../lost/record-removals.ts';

/** Has External Secrets copy the value into each Kubernetes Secret of the first cluster. */
export async function syncFirstCluster(
  context: StepContext<DeliveryState>,
  written?: VaultWrite,
  rules: Omit<RemovalRules, 'written'> = {},
): Promise<void> {
  await recordRemovals(context, { ...rules, written });
  await syncReaders(splitByCluster(context)[0].context, written);
}
