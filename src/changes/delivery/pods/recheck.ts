/** Checks the pods of a finished delivery again. */

import type { Call } from '../../../core/async/call.ts';
import { decisionCall } from '../../../core/async/decision.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { mapConcurrently } from '../../../core/async/map-concurrently.ts';
import type { Pod } from '../../../core/ports/pods.ts';
import { runsPods } from '../../../core/ports/workloads.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { countServing, type FailureRules, findFailure, findPodProblem } from '../../verdict/pod-health.ts';
import { consumerState } from '../inventory.ts';
import type { ConsumerProgress } from '../state.ts';
import { workloadNameOf } from '../steps/prepare.ts';
import { failureReason, ownPods, withDoubt } from './blame.ts';
import { isNewPod, oldPodReason, podsWithOldValue, withReason } from './evidence.ts';

export type RecheckContext = Pick<StepContext<never>, 'workloads' | 'clock' | 'call' | 'within'>;

const maxConcurrentLists = 8;

/** How long a pod that has been ready may be unready before it counts as failing. */
const unreadyMs = 30_000;

/**
 * Returns the consumers with fresh states, for a step that can't be taken back. A verified workload loses that state if
 * its pods don't work or have the old value, or if they can't be listed.
 */
export function recheckPods(
  context: RecheckContext,
  consumers: readonly ConsumerProgress[],
): Promise<readonly ConsumerProgress[]> {
  return mapConcurrently(consumers, maxConcurrentLists, async (consumer) => {
    if (!runsPods(consumer.kind) || consumerState(consumer) !== 'verified') return consumer;
    const reason = await inspectPods(context, consumer, (pods) =>
      doubtAbout(consumer, pods, recheckRules(context, consumer, pods)),
    );
    if (reason === undefined) return consumer;
    // Pods that can't be listed leave the workload unverified, but nothing has gone wrong that should stop other work.
    if (reason.code === 'pods-unreadable') return withReason(consumer, 'skipped', reason);
    return withDoubt(consumer, reason);
  });
}

function doubtAbout(
  consumer: ConsumerProgress,
  pods: readonly Pod[],
  rules: FailureRules,
): Reason | undefined {
  const verified = verifiedPods(consumer, pods);
  const serving = countServing(pods, rules);
  // A pod that an autoscaler has added since may take its time to start, but mustn't crash.
  const patient = { ...rules, rolloutMs: Number.POSITIVE_INFINITY };
  const own = ownPods(pods, consumer);
  const failure =
    findFailure(verified, rules) ??
    findFailure(own, patient) ??
    (countServing(own, rules) > 0 ? undefined : findFailure(pods, patient));
  if (failure !== undefined) return failureReason(consumer, pods, failure, serving);
  const isRetried = (pod: Pod): boolean => findPodProblem([pod], rules)?.problem.excuse === 'alone';
  const problem = findPodProblem(
    serving === 0 ? pods : [...verified, ...own.filter(isRetried)],
    rules,
  )?.problem;
  if (problem !== undefined) return { code: 'pod-starting', problem, serving };
  if (serving === 0) return { code: 'no-pods' };
  return consumer.newPods && oldPodReason(podsWithOldValue(pods, consumer.newPods));
}

/** Selects the pods that the delivery verified. An eviction has nothing to do with the value, so those are left out. */
export function verifiedPods({ newPods }: ConsumerProgress, pods: readonly Pod[]): readonly Pod[] {
  const { createdUntil = Number.POSITIVE_INFINITY, mark } = newPods ?? {};
  return pods.filter(
    ({ createdAt, phase, restartMark = mark }) =>
      phase !== 'evicted' && createdAt <= createdUntil && (mark ?? restartMark) === restartMark,
  );
}

export function recheckRules(
  { clock }: RecheckContext,
  { by, newPods, secrets, excusedRestart: excused }: ConsumerProgress,
  pods: readonly Pod[],
): FailureRules {
  const since = newPods?.recoveredAt ?? newPods?.since;
  const { peersSwitchedAt, runningAt } = newPods ?? {};
  const rules = {
    now: clock.now(),
    settleMs: 0,
    rolloutMs: unreadyMs,
    since,
    secrets,
    peersSwitchedAt,
    runningAt,
  };
  // Without a restart, the old pods get the value as a file.
  const withValue = pods.filter(
    (pod) => newPods !== undefined && (by === 'nobody' || isNewPod(pod, newPods)),
  );
  return { ...rules, excused, hasWorkingPod: countServing(withValue, rules) > 0 };
}

export async function inspectPods<Result>(
  context: RecheckContext,
  consumer: ConsumerProgress,
  findReason: (pods: readonly Pod[]) => Result,
  call: Call = decisionCall(context),
): Promise<Result | Extract<Reason, { code: 'pods-unreadable' }>> {
  try {
    return findReason(await context.workloads.pods(workloadNameOf(consumer), call));
  } catch (error) {
    context.call.signal.throwIfAborted();
    if (!isRecoverable(error, context.call)) throw error;
    return { code: 'pods-unreadable', error: error.problem };
  }
}
