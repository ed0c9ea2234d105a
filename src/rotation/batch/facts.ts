/** Describes a batch of rotations for JSON output. */

import type { ResultFacts } from '../../core/result/schema.ts';
import { workloadFacts } from '../../delivery/facts.ts';
import { failingWorkloads, hasFailedDelivery, writtenVersion } from './progress.ts';
import { runningRotations } from './running.ts';
import { BatchState, isRoleItem, vaultPathOfItem } from './state.ts';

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
  const items = rotations.map((each, index) => {
    const rotation = running.get(index);
    const stoppedState =
      rotation && (hasFailedDelivery(rotation) ? ('unverified' as const) : ('interrupted' as const));
    return {
      secret: each.target,
      path: vaultPathOfItem(each),
      ...(isRoleItem(each) ? {} : { keys: each.properties }),
      state: stoppedState ?? batchStates[failing.has(index) ? 'unverified' : each.state],
      version: rotation === undefined ? each.version : writtenVersion(rotation),
    };
  });
  return {
    batch: { scopes: scope.split(', '), isLeak, manualCount: left.length + others.length, items },
    ...(failing.size > 0 && { workloads: [...failing.values()].flat().map(workloadFacts) }),
  };
}
