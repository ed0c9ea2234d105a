/** Describes a delivery to the gate. */

import { formatObjectName } from '../../core/names/names.ts';
import type { ChangeRoute, GatedChange, PlannedWrite } from '../../engine/gate.ts';
import { type DeliveryState, isUnfinished } from './state.ts';

export function changeOfDelivery(
  route: ChangeRoute,
  { target, readers, consumers }: Pick<DeliveryState, 'readers' | 'consumers'> & { readonly target: string },
  writes: readonly PlannedWrite[] = [],
): GatedChange {
  const synced = new Set(readers.filter(({ state }) => state !== 'skipped').map(formatObjectName));
  const isSynced = (name: string): boolean => synced.has(name);
  // The bot waits for all of a workload's Secrets, but Reloader reacts to any one of them.
  const restarts = consumers
    .filter(isUnfinished)
    .filter((each) =>
      each.by === 'bot'
        ? each.readers.every(isSynced)
        : each.by === 'reloader' && each.readers.some(isSynced),
    );
  const hasWritten = writes.some(({ isDone }) => isDone);
  return { route, target, writes, syncs: readers.filter(isUnfinished), restarts, hasWritten };
}
