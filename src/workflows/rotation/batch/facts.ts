/** Describes a batch of rotations for JSON output. */

import { workloadFacts } from '../../../changes/delivery/facts.ts';
import { credentialFacts } from '../../../changes/issuers/state.ts';
import { joinFacts } from '../../../core/result/facts.ts';
import type { ResultFacts } from '../../../core/result/schema.ts';
import { failingWorkloads, hasFailedDelivery, itemWithProgress } from './progress.ts';
import { runningRotations } from './running.ts';
import { type BatchState, type ItemRotation, isRoleItem, vaultPathOfItem } from './state.ts';

const batchStates = {
  waiting: 'not-started',
  rotated: 'verified',
  unverified: 'unverified',
  failed: 'failed',
} as const;

export function batchFacts(batch: BatchState): ResultFacts {
  const { scope, isLeak, left, others = [], rotations } = batch;
  const running = new Map(runningRotations(batch).map((each) => [each.index, each]));
  const failing = failingWorkloads(batch);
  const latest = rotations.map((each, index) => {
    const rotation = running.get(index);
    return rotation === undefined ? each : itemWithProgress(rotation);
  });
  const items = latest.map((each, index) => {
    const rotation = running.get(index);
    const stoppedState =
      rotation && (hasFailedDelivery(rotation) ? ('unverified' as const) : ('interrupted' as const));
    return {
      secret: each.target,
      path: vaultPathOfItem(each),
      ...(isRoleItem(each) ? {} : { keys: each.properties }),
      state: stoppedState ?? batchStates[failing.has(index) ? 'unverified' : each.state],
      version: each.version,
    };
  });
  return {
    batch: { scopes: scope.split(', '), isLeak, manualCount: left.length + others.length, items },
    ...joinFacts(latest.map(itemCredentialFacts)),
    ...(failing.size > 0 && { workloads: [...failing.values()].flat().map(workloadFacts) }),
  };
}

/** Leaves out a credential that this batch didn't start to replace, for which `not-revoked` could be false. */
function itemCredentialFacts(item: ItemRotation): ResultFacts {
  if (isRoleItem(item) || !item.credentials?.some(({ replaced }) => replaced !== undefined)) return {};
  return credentialFacts(item);
}
