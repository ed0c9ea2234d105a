/** Describes a batch of rotations for JSON output. */

import type { ResultFacts } from '../core/result.ts';
import { BatchState, isRoleItem, vaultPathOfItem } from './batch-state.ts';

const batchStates = {
  waiting: 'not-started',
  rotated: 'verified',
  unproven: 'unverified',
  failed: 'failed',
} as const;

export function batchFacts({ scope, isLeak, left, rotations, current }: BatchState): ResultFacts {
  const interrupted = current === undefined ? undefined : rotations.find(({ state }) => state === 'waiting');
  const items = rotations.map((each) => ({
    secret: each.target,
    path: vaultPathOfItem(each),
    ...(isRoleItem(each) ? {} : { keys: each.properties }),
    state: each === interrupted ? ('interrupted' as const) : batchStates[each.state],
    version: each.version,
  }));
  return { batch: { scopes: scope.split(', '), isLeak, manualCount: left.length, items } };
}
