/** Builds the inventory of a batch, from which its verdict is computed. */

import { otherHolder } from '../delivery/inventory.ts';
import type { Holder, HolderState, Inventory } from '../verdict/inventory.ts';
import { finalItems } from './batch-progress.ts';
import type { BatchState, ItemRotation } from './batch-state.ts';

/** An item is only `rotated` if the verdict of its own delivery was a success. */
const holderStates: Readonly<Record<ItemRotation['state'], HolderState>> = {
  rotated: 'verified',
  waiting: 'pending',
  unproven: 'unverifiable',
  failed: 'stale',
};

/** Lists everything in the scope of a batch that has ended, including the values that it couldn't rotate. */
export function batchInventory(batch: BatchState): Inventory {
  const { left, others = [] } = batch;
  return [
    ...finalItems(batch).map(
      ({ target, state, why }): Holder => ({ type: 'other', name: target, state: holderStates[state], why }),
    ),
    ...left.map(({ what, next }): Holder => ({ type: 'other', name: what, state: 'stale', why: next })),
    ...others.map(otherHolder),
  ];
}
