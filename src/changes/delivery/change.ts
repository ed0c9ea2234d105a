/** Describes a delivery to the gate. */

import { formatObjectName } from '../../core/names/names.ts';
import type { Effect } from '../../core/permit.ts';
import { runsPods } from '../../core/ports/workloads.ts';
import {
  type ChangeRoute,
  type GatedChange,
  type MissingBaseline,
  type PlannedWrite,
  restartEffect,
} from '../../engine/gate.ts';
import { type ConsumerProgress, type DeliveryState, isOnlyWatched, isUnfinished } from './state.ts';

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
  const hasWritten = writes.some(({ isDone }) => isDone);
  return {
    route,
    target,
    writes,
    syncs: readers.filter(isUnfinished),
    restarts,
    more: [...more, ...reconciled.map(restartEffect)],
    withoutBaseline: consumers.flatMap((each) => missingBaselinesOf(route, each)),
    hasWritten,
  };
}

/** Must list every read of steps/prepare.ts. One that the plan doesn't try would stop each attempt without a question. */
function missingBaselinesOf(route: ChangeRoute, consumer: ConsumerProgress): readonly MissingBaseline[] {
  const { kind, namespace, name, before, ticket, isBaselineUnanswered } = consumer;
  const workload = { kind, namespace, name };
  if (isBaselineUnanswered) return [{ workload, read: 'unanswered' }];
  // No other route stops for a missing baseline, so its plan needn't wait for these reads.
  if (route !== 'rotate') return [];
  return [
    ...(runsPods(kind) && before === undefined ? [{ workload, read: 'pods' } as const] : []),
    ...(isOnlyWatched(consumer) && ticket === undefined ? [{ workload, read: 'watchRollout' } as const] : []),
  ];
}
