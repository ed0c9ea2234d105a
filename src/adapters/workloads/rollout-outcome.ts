/** Decides from a workload's status how its rollout has ended. */

import type { RolloutOutcome, WorkloadKind } from '../../core/ports/workloads.ts';
import type { PodCounts } from '../../core/reasons/rollouts.ts';
import type { RolloutStatus } from './workload.ts';

/** The outcome of a rollout that didn't finish in time. */
export function timedOutRollout(rollout: RolloutStatus | undefined, minGeneration: number): RolloutOutcome {
  if (rollout === undefined)
    return { state: 'late', ready: 0, wanted: 0, progress: { code: 'rollout-status-unknown' } };
  const { desired, ready, updated } = rollout;
  const notStarted = { state: 'late', ready: 0, wanted: desired } as const;
  if (rollout.pause !== undefined)
    return { ...notStarted, progress: { code: 'deployment-paused', ...rollout.pause } };
  if (rollout.generation < minGeneration) return { ...notStarted, progress: { code: 'rollout-not-started' } };
  if (rollout.observedGeneration < rollout.generation)
    return { ...notStarted, progress: { code: 'change-not-observed' } };
  // Work out how many new pods are ready. The status's ready count includes old pods, so subtract all old pods to get
  // a number that is never too high.
  const readyOfNew = Math.max(0, Math.min(ready - oldPodCount(rollout), updated));
  return {
    state: 'late',
    ready: readyOfNew,
    wanted: desired,
    progress: { code: 'creating-pods', ...podCounts(rollout) },
    ...refusalOf(rollout),
  };
}

function refusalOf({ creationRefusal }: RolloutStatus): Pick<RolloutStatus, 'creationRefusal'> {
  return creationRefusal === undefined ? {} : { creationRefusal };
}

function oldPodCount({ total, updated }: RolloutStatus): number {
  return Math.max(0, total - updated);
}

function podCounts(rollout: RolloutStatus): PodCounts {
  const { desired, updated, available } = rollout;
  return { desired, updated, available, oldPods: oldPodCount(rollout) };
}

/**
 * The outcome once the rollout has ended; undefined until then. Like `kubectl rollout status`, this looks
 * only at the status.
 */
export function evaluateRollout(
  kind: WorkloadKind,
  rollout: RolloutStatus,
  minGeneration: number,
): RolloutOutcome | undefined {
  const { generation, observedGeneration, desired } = rollout;
  if (generation < minGeneration || observedGeneration < generation) return undefined;
  const isStuck = rollout.conditions.some(
    ({ type, reason }) => type === 'Progressing' && reason === 'ProgressDeadlineExceeded',
  );
  if (isStuck) {
    return {
      state: 'failed',
      reason: { code: 'progress-deadline-exceeded', ...podCounts(rollout) },
      ...refusalOf(rollout),
    };
  }
  const isReplaced = rollout.updated >= desired && rollout.total <= rollout.updated;
  const isSettled = kind !== 'StatefulSet' || !rollout.revisionsDiffer;
  const isServing = rollout.ready >= desired && rollout.available >= desired;
  return isReplaced && isSettled && isServing ? { state: 'ready', replicas: desired } : undefined;
}
