/** Decides whether all pods of an Argo Rollout have been replaced. */

import { oneLine } from '../../core/sanitize.ts';
import { count } from '../../core/text.ts';
import type { RolloutBaseline, RolloutOutcome } from '../../ports/workloads.ts';
import type { RolloutPod } from './argo-pods.ts';
import type { ArgoRollout } from './argo-rollout.ts';
import { parseArgoRevision } from './argo-rollout.ts';
import type { RolloutStatus } from './workload.ts';

export interface ArgoObservation {
  readonly argo: ArgoRollout;
  readonly rollout: RolloutStatus;
  readonly pods: readonly RolloutPod[];
}

/** Returns the state `late` for as long as waiting may still help. */
export function evaluateArgoRollout(baseline: RolloutBaseline, seen: ArgoObservation): RolloutOutcome {
  const { argo } = seen;
  if (argo.message.startsWith('InvalidSpec')) return failed('InvalidSpec', argo);
  if (argo.generation < baseline.generation) return waiting(seen, 'the rollout hasn’t started');
  if (argo.observedGeneration < argo.generation)
    return waiting(seen, 'the Argo Rollouts controller hasn’t picked up the change');
  if (baseline.restartAt !== undefined) return evaluateRestart(baseline.restartAt, seen);

  // Reloader either sets `restartAt` or changes the pod template, depending on its `rollout-strategy` annotation.
  const before = parseArgoRevision(baseline.values ?? '');
  if (argo.restartAt !== undefined && argo.restartAt > before.restartAt)
    return evaluateRestart(argo.restartAt, seen);
  // A rollback to the stable template keeps its pods, so it doesn't count.
  return before.hashes.includes(argo.currentHash)
    ? waiting(seen, 'the rollout hasn’t started')
    : evaluateUpdate(seen);
}

/**
 * `status.restartedAt` isn't enough. The controller sets it when it evicts the last pod, before the replacement is
 * ready. It also sets it without evicting anything when the template or the canary steps change.
 */
function evaluateRestart(restartAt: number, seen: ArgoObservation): RolloutOutcome {
  const { argo, rollout, pods } = seen;
  const old = pods.filter(({ createdAt }) => createdAt < restartAt).length;
  const ready = pods.filter(({ createdAt, isReady }) => isReady && createdAt >= restartAt).length;
  if (old === 0 && ready >= rollout.desired && argo.isRestartHandled)
    return { state: 'ready', replicas: rollout.desired };
  if (old === 0) return evaluateNewPods(seen, ready);
  const remaining = `${count(old, 'old pod')} still running`;
  if ((argo.restartAt ?? 0) < restartAt) {
    const message = `spec.restartAt was reverted, with ${remaining}. If it is set in Git, remove it there`;
    return { state: 'failed', reason: 'RestartReverted', message };
  }
  if (argo.isRestartHandled && argo.phase !== 'Progressing') {
    const message = `a change to the Rollout canceled the restart, with ${remaining}`;
    return { state: 'failed', reason: 'RestartCanceled', message };
  }
  return waiting(seen, remaining, ready);
}

function evaluateNewPods(seen: ArgoObservation, ready: number): RolloutOutcome {
  // An aborted Rollout is always Degraded, and its stable pods can still be restarted.
  if (seen.argo.phase === 'Degraded' && !seen.argo.isAborted) return failed('Degraded', seen.argo);
  return waiting(seen, 'its new pods aren’t ready', ready);
}

function evaluateUpdate(seen: ArgoObservation): RolloutOutcome {
  const { argo, rollout } = seen;
  if (argo.isAborted) {
    const message = 'its update was aborted, so the stable pods still have the old value';
    return { state: 'failed', reason: 'RolloutAborted', message };
  }
  if (argo.phase === 'Degraded') return failed('Degraded', argo);
  if (argo.phase === 'Paused')
    return waiting(seen, 'its update is paused, and the stable pods keep the old value until it is promoted');
  // After a promotion, the previous pods keep running for `scaleDownDelaySeconds`.
  const isReplaced = rollout.total <= rollout.updated && rollout.available >= rollout.desired;
  return argo.phase === 'Healthy' && isReplaced
    ? { state: 'ready', replicas: rollout.desired }
    : waiting(seen, `${rollout.updated} of ${rollout.desired} pods replaced`);
}

function failed(reason: string, { message }: ArgoRollout): RolloutOutcome {
  return { state: 'failed', reason, message: `Argo Rollouts reports “${oneLine(message, 200)}”` };
}

function waiting({ rollout }: ArgoObservation, message: string, ready = 0): RolloutOutcome {
  return { state: 'late', ready, wanted: rollout.desired, message };
}

/** Whether the status shows a finished restart. It is used where listing the pods would be too slow. */
export function isArgoRestartComplete(argo: ArgoRollout, { available, desired }: RolloutStatus): boolean {
  const isSettled = argo.phase === 'Healthy' || argo.phase === 'Paused' || argo.isAborted;
  return (
    argo.isRestartHandled && argo.observedGeneration >= argo.generation && isSettled && available >= desired
  );
}
