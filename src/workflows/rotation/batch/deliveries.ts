/** Lists the deliveries of a batch. Each has the index of its item. */

import type { Delivery } from '../../../changes/delivery/deliveries.ts';
import { issuerFields } from '../../../changes/operations/version/deliveries.ts';
import { runningRotations } from './running.ts';
import { type BatchState, type ItemRotation, isRoleItem, isScheduled } from './state.ts';

/** Returns one for each watched item, and then one for each running rotation. The journal keeps no other workloads. */
export function batchDeliveries(batch: BatchState): readonly Delivery[] {
  const running = runningRotations(batch).flatMap(({ index, item: { target, view }, kind, state }) =>
    kind.operation.deliveries(state).map((each) => ({ ...each, index, target, view })),
  );
  const common = { rollback: batch.rollback, isLeak: batch.isLeak, isScheduled: isScheduled(batch) };
  return [...watchedDeliveries(batch), ...running].map((each) => ({ ...each, ...common }));
}

function watchedDeliveries({ watched = [], rotations }: BatchState): readonly Delivery[] {
  return watched.flatMap(({ index, consumers }) => {
    const item = rotations[index];
    return item === undefined
      ? []
      : { index, target: item.target, view: item.view, consumers, ...valueOfItem(item) };
  });
}

function valueOfItem(item: ItemRotation): Pick<Delivery, 'source' | 'written'> {
  if (isRoleItem(item)) return { source: 'static-role' };
  const { path, properties: keys, version, credentials } = item;
  return {
    source: 'generated',
    written: version === undefined ? undefined : { path, keys, version, ...issuerFields(credentials) },
  };
}
