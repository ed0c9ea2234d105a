/** Watches the pods of a delivery after its final card. */

import { isDeepStrictEqual } from 'node:util';
import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import { poll } from '../../../core/async/poll.ts';
import { ResourceName } from '../../../core/names/names.ts';
import type { Pod } from '../../../core/ports/pods.ts';
import { isFailure, isInLaterPod, type PodProblem, staysVerified } from '../../../core/reasons/pods.ts';
import type { WatchContext } from '../../../engine/operation.ts';
import {
  countServing,
  type FailureRules,
  findExcusedRestart,
  findFailure,
} from '../../verdict/pod-health.ts';
import { runningSinceOf, startLimitMs } from '../../verdict/pod-starts.ts';
import { type ConsumerProgress, formatWorkload } from '../state.ts';
import { failureReason, isOfOtherRollout, ownPods, wasReplaced, withDoubt } from './blame.ts';
import { withReason } from './evidence.ts';
import { inspectPods, type RecheckContext, recheckRules, verifiedPods } from './recheck.ts';

type PodWatchContext = RecheckContext & Pick<WatchContext<unknown>, 'onGap'>;

/** The watch lists the pods again in its next round. */
const listTimeoutMs = 10_000;

const maxConcurrentLists = 8;

/** How long the pods of a failing workload must work before it counts as recovered. */
const recoveryMs = 30_000;

/** The least time that a later pod gets to become ready. Its node may be busy with every other pod of a drained one. */
const laterStartMs = 5 * 60_000;

/** Whether the workload has pods with the new value that the bot can tell from those of a later change. */
export function isWatched({ newPods, reason }: ConsumerProgress): boolean {
  if (newPods?.createdUntil !== undefined) return true;
  return newPods?.mark !== undefined && (isFailure(reason) || reason?.code === 'recovered');
}

/** Leaves out what the card only remarks on: an excused restart, or a newer version. */
export function verdictsOf({ consumers }: { consumers: readonly ConsumerProgress[] }): readonly unknown[] {
  return consumers.map(({ state, reason }) => (isFailure(reason) ? { state, reason } : { state }));
}

/**
 * Checks the pods that got the new value until a workload fails, recovers or has a container restarted, and then returns
 * the updated consumers. Returns undefined if nothing has changed after `timeoutMs`. The pods of the bot's later restarts
 * are ignored, because those have their own messages.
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
      const call = context.within(listTimeoutMs);
      const result = await inspectPods(context, each, (pods) => check(context, each, pods), call);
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
  const rules = recheckRules(context, consumer, pods);
  const watched = verifiedPods(consumer, pods);
  const hadPods = consumer.newPods?.createdUntil !== 0;
  if (hadPods && watched.length === 0) context.onGap?.('gone');
  const problem = findWatchedFailure(context, consumer, pods, rules);
  if (problem !== undefined) {
    const reason = failureReason(consumer, pods, problem, countServing(pods, rules));
    const isHarmless = isInLaterPod(reason) && reason.serving > 0 && consumer.state === 'ready';
    return withDoubt(consumer, { ...reason, ...(isHarmless && { staysVerified: true }) });
  }
  if (wasReplaced(consumer)) return checkRecovery(context, consumer, pods);
  return withExcusedRestart(
    consumer,
    findExcusedRestart([...watched, ...laterPods(context, consumer, pods)], rules),
  );
}

function withExcusedRestart(
  consumer: ConsumerProgress,
  excusedRestart: PodProblem | undefined,
): ConsumerProgress {
  const isNew = excusedRestart !== undefined && !isDeepStrictEqual(excusedRestart, consumer.excusedRestart);
  return isNew ? { ...consumer, excusedRestart } : consumer;
}

/** Looks at the pods that say most about the value first. */
function findWatchedFailure(
  context: RecheckContext,
  consumer: ConsumerProgress,
  pods: readonly Pod[],
  rules: FailureRules,
): PodProblem | undefined {
  const verified = findFailure(ownPods(verifiedPods(consumer, pods), consumer), rules);
  if (verified !== undefined || consumer.reason?.code === 'superseded') return verified;
  const others = wasReplaced(consumer) ? [] : podsOfOtherRollouts(consumer, pods);
  return findLaterFailure(consumer, [...laterPods(context, consumer, pods), ...others], rules);
}

/** Selects the pods that the same rollout has created since it was verified, as after an eviction. */
function laterPods(
  context: RecheckContext,
  consumer: ConsumerProgress,
  pods: readonly Pod[],
): readonly Pod[] {
  const { createdUntil = Number.POSITIVE_INFINITY, revisions = [] } = consumer.newPods ?? {};
  const later = pods.filter(
    ({ createdAt, revision = '' }) => createdAt > createdUntil && revisions.includes(revision),
  );
  return later.length > 0 && wasRestartedAfter(context, consumer, createdUntil) ? [] : later;
}

/** Selects the pods of a release or a restart that isn't the bot's. */
function podsOfOtherRollouts(consumer: ConsumerProgress, pods: readonly Pod[]): readonly Pod[] {
  const mark = consumer.newPods?.mark;
  return pods.filter(
    (pod) => isOfOtherRollout(pod, consumer) && (mark === undefined || (pod.restartMark ?? mark) === mark),
  );
}

/** The restart of an Argo Rollout is the only one that keeps the revision. */
function wasRestartedAfter({ workloads }: RecheckContext, consumer: ConsumerProgress, time: number): boolean {
  const { kind, namespace, secrets = [] } = consumer;
  if (kind !== 'Rollout') return false;
  return secrets
    .flatMap((secret) => workloads.workloadsUsing(namespace, ResourceName.parse(secret)))
    .some((each) => formatWorkload(each) === formatWorkload(consumer) && (each.restartAt ?? 0) > time);
}

/** A pod that waits for a node, a volume or an image hasn't met the value, and so doesn't change the result. */
function findLaterFailure(
  consumer: ConsumerProgress,
  later: readonly Pod[],
  rules: FailureRules,
): PodProblem | undefined {
  const limitOf = (pod: Pod): number =>
    Math.max(laterStartMs, startLimitMs(pod, consumer.before?.startMs ?? 0));
  return later
    .map((pod) => findFailure([pod], { ...rules, rolloutMs: limitOf(pod) }))
    .find((problem) => problem !== undefined && problem.excuse !== 'no-pod');
}

function checkFailing(
  context: PodWatchContext,
  consumer: ConsumerProgress,
  pods: readonly Pod[],
): ConsumerProgress {
  const rules = recheckRules(context, consumer, pods);
  // The failure of a verified pod is stronger evidence, which may justify a rollback.
  const isWorse =
    (isInLaterPod(consumer.reason) && findFailure(ownPods(verifiedPods(consumer, pods), consumer), rules)) ||
    (staysVerified(consumer.reason) && countServing(pods, rules) === 0);
  return isWorse ? checkWorking(context, consumer, pods) : checkRecovery(context, consumer, pods);
}

/**
 * A recovered workload isn't verified, because the operation skipped the steps that follow a restart, or has retracted
 * its record. Neither happens for a later pod that fails while the app serves.
 */
function checkRecovery(
  context: RecheckContext,
  consumer: ConsumerProgress,
  pods: readonly Pod[],
): ConsumerProgress {
  const now = context.clock.now();
  const current = pods.filter(({ phase }) => phase !== 'evicted');
  const watched = wasReplaced(consumer)
    ? current
    : [...verifiedPods(consumer, current), ...laterPods(context, consumer, current)];
  const settled = watched.filter((pod) => (runningSinceOf(pod) ?? now) <= now - recoveryMs);
  const serving = countServing(settled, { now, settleMs: recoveryMs });
  if (serving === 0 || serving < current.length) return consumer;
  const newPods = consumer.newPods && { ...consumer.newPods, recoveredAt: now };
  return staysVerified(consumer.reason)
    ? withReason({ ...consumer, newPods }, 'ready', { code: 'rolled-out', replicas: serving })
    : withReason({ ...consumer, newPods }, 'late', { code: 'recovered' });
}
