/** Describes a delivery to the gate. */

import { formatObjectName } from '../../core/names/names.ts';
import type { Effect } from '../../core/permit.ts';
import { runsPods } from '../../core/ports/workloads.ts';
import { type ChangeRoute, type GatedChange, type PlannedWrite, restartEffect } from '../../engine/gate.ts';
import { type ConsumerProgress, type DeliveryState, isUnfinished } from './state.ts';

export function changeOfDelivery(
  route: ChangeRoute,
  { target, readers, consumers }: Pick<DeliveryState, 'readers' | 'consumers'> & { readonly target: string },
  writes: readonly PlannedWrite[] = [],
  more: readonly Effect[] = [],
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
  // The bot asks Flux to reconcile an object if it has no baseline from which to watch it.
  const reconciled = consumers.filter((each) => each.by === 'flux' && isUnfinished(each) && !each.ticket);
  // Only a rotation is undone automatically, so no other plan waits to learn whether it will have baselines.
  const isUntried = (each: ConsumerProgress): boolean =>
    route === 'rotate' && isUnfinished(each) && runsPods(each.kind) && each.before === undefined;
  const hasWritten = writes.some(({ isDone }) => isDone);
  return {
    route,
    target,
    writes,
    syncs: readers.filter(isUnfinished),
    restarts,
    more: [...more, ...reconciled.map(restartEffect)],
    withoutBaseline: consumers
      .filter((each) => each.isBaselineUnanswered ?? isUntried(each))
      .map(({ kind, namespace, name, isBaselineUnanswered = false }) => ({
        kind,
        namespace,
        name,
        isUnanswered: isBaselineUnanswered,
      })),
    hasWritten,
  };
}
