/** Watches the pods of a delivery after its final card. */

import { isDeepStrictEqual } from 'node:util';
import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import { poll } from '../../../core/async/poll.ts';
import type { Pod } from '../../../core/ports/pods.ts';
import { isFailure } from '../../../core/reasons/pods.ts';
import type { WatchContext } from '../../../engine/operation.ts';
import { countServing, findExcusedRestart, findFailure } from '../../verdict/pod-health.ts';
import { runningSinceOf } from '../../verdict/pod-starts.ts';
import type { ConsumerProgress } from '../state.ts';
import { failureReason, withReason } from './evidence.ts';
import { inspectPods, type RecheckContext, recheckRules, verifiedPods } from './recheck.ts';

type PodWatchContext = RecheckContext & Pick<WatchContext<unknown>, 'onGap'>;

const maxConcurrentLists = 8;

/** How long the pods of a failing workload must work before it counts as recovered. */
const recoveryMs = 30_000;

/** Whether the workload has pods with the new value that the bot can tell from those of a later change. */
export function isWatched({ newPods, reason }: ConsumerProgress): boolean {
  if (newPods?.createdUntil !== undefined) return true;
  return newPods?.mark !== undefined && (isFailure(reason) || reason?.code === 'recovered');
}

/**
 * Checks the pods that got the new value until a workload fails, recovers or has a container restarted, and then returns
 * the updated consumers. Returns undefined if nothing has changed after `timeoutMs`. Later pods are ignored, because
 * another change created them.
 */
export function watchPods(
  context: PodWatchContext,
  consumers: readonly ConsumerProgress[],
  timeoutMs: number,
): Promise<ConsumerProgress[] | undefined> {
  return poll(context, { intervalMs: watchIntervalMs(consumers), timeoutMs }, async () => {
    const checked = await mapConcurrently(consumers, maxConcurrentLists, async (each) => {
      if (!isWatched(each)) return each;
      const check = isFailure(each.reason) ? checkFailing : checkWorking;
      const result = await inspectPods(context, each, (pods) => check(context, each, pods));
      if (!('code' in result)) return result;
      context.onGap?.('unreadable');
      return each;
    });
    return checked.some((each, index) => each !== consumers[index]) ? [...checked] : undefined;
  });
}

/** However many workloads there are, the API server gets at most five requests a second. */
export function watchIntervalMs(consumers: readonly ConsumerProgress[]): number {
  return Math.max(3_000, consumers.filter(isWatched).length * 200);
}

function checkWorking(
  context: PodWatchContext,
  consumer: ConsumerProgress,
  pods: readonly Pod[],
): ConsumerProgress {
  const rules = recheckRules(context, consumer);
  const watched = verifiedPods(consumer, pods);
  const hadPods = consumer.newPods?.createdUntil !== 0;
  if (hadPods && watched.length === 0) context.onGap?.('gone');
  const problem = findFailure(watched, rules);
  if (problem !== undefined)
    return withReason(consumer, 'failed', failureReason(consumer, problem, countServing(pods, rules)));
  const excusedRestart = findExcusedRestart(watched, rules);
  const isNew = excusedRestart !== undefined && !isDeepStrictEqual(excusedRestart, consumer.excusedRestart);
  return isNew ? { ...consumer, excusedRestart } : consumer;
}

/** A recovered workload isn't verified, because the operation skipped the steps that follow a restart. */
function checkFailing(
  context: RecheckContext,
  consumer: ConsumerProgress,
  pods: readonly Pod[],
): ConsumerProgress {
  const now = context.clock.now();
  const current = pods.filter(({ phase }) => phase !== 'evicted');
  const settled = verifiedPods(consumer, current).filter(
    (pod) => (runningSinceOf(pod) ?? now) <= now - recoveryMs,
  );
  const serving = countServing(settled, { now, settleMs: recoveryMs });
  if (serving === 0 || serving < current.length) return consumer;
  const newPods = consumer.newPods && { ...consumer.newPods, recoveredAt: now };
  return withReason({ ...consumer, newPods }, 'late', { code: 'recovered' });
}
