/** Notices if an app fails or recovers after its batch has moved on or stopped. */

import { isWatched, verdictsOf, watchIntervalMs } from '../../../changes/delivery/pods/watch.ts';
import { isFailingConsumer } from '../../../changes/delivery/state.ts';
import type { OperationWatch, StepContext } from '../../../engine/operation.ts';
import { watchDeliveries } from '../watch-deliveries.ts';
import { batchDeliveries } from './deliveries.ts';
import { kvStateOf, type RunningRotation, runningRotations, withRunning } from './running.ts';
import type { BatchState } from './state.ts';

/** Limits the size of the journal. The workloads that got their values last are kept. */
const maxWatchedWorkloads = 200;

/** Returns the items to watch once these rotations have finished. */
export function watchedAfter(
  { watched = [], settings: { watchSeconds } }: BatchState,
  finished: readonly RunningRotation[],
  now: number,
): BatchState['watched'] {
  const until = now + watchSeconds * 1000;
  const added = finished.map((rotation) => ({
    index: rotation.index,
    until,
    consumers: rotation.state.consumers.filter((each) => isWatched(each) && !isFailingConsumer(each)),
    ...(kvStateOf(rotation)?.destroysPrevious && { destroysPrevious: true as const }),
  }));
  const kept: NonNullable<BatchState['watched']> = [];
  let room = maxWatchedWorkloads;
  for (const each of [...watched, ...added].toReversed()) {
    const consumers = each.consumers.slice(0, room);
    if (each.until <= now || consumers.length === 0) continue;
    kept.unshift(consumers.length === each.consumers.length ? each : { ...each, consumers });
    room -= consumers.length;
  }
  return kept.length === 0 ? undefined : kept;
}

/** The batch runs this watch between its waves, and the engine runs it after the final card. */
export const batchWatch: OperationWatch<BatchState> = {
  durationMs: (batch) =>
    batchDeliveries(batch).some(({ consumers }) => consumers.some(isWatched))
      ? batch.settings.watchSeconds * 1000
      : 0,
  verdicts: (batch) => batchDeliveries(batch).flatMap(verdictsOf),
  async findChange(context, timeoutMs) {
    const { watched = [], rotations } = context.state;
    // An item with two rotations can be in both lists, so its index doesn't identify a delivery.
    const deliveries = batchDeliveries(context.state).map((each, index) => ({ ...each, index }));
    const changes = await watchDeliveries(context, deliveries, timeoutMs);
    if (changes === undefined) return undefined;
    const stopped = runningRotations(context.state).map((each, position) => {
      const consumers = changes.get(watched.length + position) ?? each.state.consumers;
      return { ...each, state: { ...each.state, consumers } };
    });
    return {
      ...withRunning(rotations, stopped),
      watched: context.state.watched?.map((each, position) => {
        const consumers = changes.get(position) ?? each.consumers;
        // A failure stops the batch, even if the app recovers but is left unverified.
        const hasFailed = consumers.some(({ state }) => state === 'failed' || state === 'late');
        return { ...each, consumers, hasFailed: hasFailed || undefined };
      }),
    };
  },
};

/**
 * Returns a check for whether an app of an earlier wave has failed since. It lists the pods no more often than the
 * watch after the final card does.
 */
export function lateFailureCheck(): (context: StepContext<BatchState>) => Promise<boolean> {
  let nextCheckAt = Number.NEGATIVE_INFINITY;
  return async (context) => {
    const { watched = [] } = context.state;
    if (watched.some(({ hasFailed }) => hasFailed)) return true;
    if (watched.length === 0 || context.clock.monotonic() < nextCheckAt) return false;
    const change = await batchWatch.findChange(context, 0);
    nextCheckAt = context.clock.monotonic() + watchIntervalMs(watched.flatMap(({ consumers }) => consumers));
    if (change !== undefined) context.update(change);
    return change?.watched?.some(({ hasFailed }) => hasFailed) === true;
  };
}
