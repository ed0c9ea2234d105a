/** Describes a batch of rotations for JSON output. */

import type { ResultFacts } from '../core/result.ts';
import { hasFailedDelivery, writtenVersion } from './batch-progress.ts';
import { BatchState, isRoleItem, vaultPathOfItem } from './batch-state.ts';

const batchStates = {
  waiting: 'not-started',
  rotated: 'verified',
  unproven: 'unverified',
  failed: 'failed',
} as const;

export function batchFacts({
  scope,
  isLeak,
  left,
  others = [],
  rotations,
  current,
}: BatchState): ResultFacts {
  const interrupted = current === undefined ? undefined : rotations.find(({ state }) => state === 'waiting');
  const stoppedState = hasFailedDelivery({ current }) ? ('unverified' as const) : ('interrupted' as const);
  const items = rotations.map((each) => ({
    secret: each.target,
    path: vaultPathOfItem(each),
    ...(isRoleItem(each) ? {} : { keys: each.properties }),
    state: each === interrupted ? stoppedState : batchStates[each.state],
    version: each === interrupted ? writtenVersion({ current }) : each.version,
  }));
  return { batch: { scopes: scope.split(', '), isLeak, manualCount: left.length + others.length, items } };
}
