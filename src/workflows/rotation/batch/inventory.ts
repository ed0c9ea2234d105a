/** Lists the values in a batch with their states, so that `verdictOf` can decide whether the batch succeeded. */

import { otherHolder } from '../../../changes/delivery/inventory.ts';
import { loginHolder } from '../../../changes/delivery/logins/holders.ts';
import type { Holder, HolderState, Inventory } from '../../../changes/verdict/inventory.ts';
import { failingWorkloads, finalItems, refusedLoginsOfBatch } from './progress.ts';
import type { BatchState, ItemRotation } from './state.ts';

/** `rotated` maps to `verified`, because an item only gets that state once its new value was verified everywhere. */
const holderStates: Readonly<Record<ItemRotation['state'], HolderState>> = {
  rotated: 'verified',
  waiting: 'pending',
  unverified: 'unverifiable',
  failed: 'stale',
};

/** Lists everything in the scope of a batch that has ended, including the values that it couldn't rotate. */
export function batchInventory(batch: BatchState): Inventory {
  const { left, others = [] } = batch;
  const failing = failingWorkloads(batch);
  return [
    ...finalItems(batch).map(
      ({ target, state }, index): Holder => ({
        type: 'other',
        name: target,
        state: failing.has(index) ? 'failing' : holderStates[state],
      }),
    ),
    ...refusedLoginsOfBatch(batch).map(loginHolder),
    ...left.map(({ what }): Holder => ({ type: 'other', name: what, state: 'stale' })),
    ...others.map(otherHolder),
  ];
}
