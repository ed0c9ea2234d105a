/** Decides whether all pods of an Argo Rollout have been replaced. */

import type { Pod } from '../../../core/ports/pods.ts';
import type { RolloutBaseline, RolloutOutcome } from '../../../core/ports/workloads.ts';
import type { RolloutProgress } from '../../../core/reasons/rollouts.ts';
import type { RolloutStatus } from '../workload.ts';
import { type ArgoRollout, parseArgoRevision } from './rollout.ts';

export interface ArgoObservation {
  readonly argo: ArgoRollout;
  readonly rollout: RolloutStatus;
  readonly pods: readonly Pick<Pod, 'createdAt' | 'isReady'>[];
}

/**
 * Decides whether a Rollout's restart or update has succeeded or failed. Returns the state `late` while it is still
 * in progress, so that the caller keeps waiting.
 */
export function evaluateArgoRollout(baseline: RolloutBaseline, seen: ArgoObservation): RolloutOutcome {
  const { argo } = seen;
  if (argo.message.startsWith('InvalidSpec')) return failed('InvalidSpec', argo);
  if (argo.generation < baseline.generation) return waiting(seen, { code: 'rollout-not-started' });
  if (argo.observedGeneration < argo.generation)
    return waiting(seen, { code: 'change-not-observed-by-argo' });
  if (baseline.restartAt !== undefined) return evaluateRestart(baseline.restartAt, seen);

  // Reloader either sets `restartAt` or changes the pod template, depending on its `rollout-strategy` annotation.
  const before = parseArgoRevision(baseline.values ?? '');
  if (argo.restartAt !== undefined && argo.restartAt > before.restartAt)
    return evaluateRestart(argo.restartAt, seen);
  // Keep waiting if the current template is one that the Rollout already had. That includes a rollback to the stable
  // template, which keeps the old pods running.
  return before.hashes.includes(argo.currentHash)
    ? waiting(seen, { code: 'rollout-not-started' })
    : evaluateUpdate(seen);
}

/**
 * Decides whether a restart is complete, by checking that no pod is older than `restartAt` and that the new pods are
 * ready. `status.restartedAt` alone doesn't show that. The controller sets it when it evicts the last pod, before the
 * replacement is ready. It also sets it without evicting anything when the template or the canary steps change.
 */
function evaluateRestart(restartAt: number, seen: ArgoObservation): RolloutOutcome {
  const { argo, rollout, pods } = seen;
  const old = pods.filter(({ createdAt }) => createdAt < restartAt).length;
  const ready = pods.filter(({ createdAt, isReady }) => isReady && createdAt >= restartAt).length;
  if (old === 0 && ready >= rollout.desired && argo.isRestartHandled)
    return { state: 'ready', replicas: rollout.desired, restartAt };
  if (old === 0) return evaluateNewPods(seen, ready);
  if ((argo.restartAt ?? 0) < restartAt)
    return { state: 'failed', reason: { code: 'restart-at-reverted', oldPods: old } };
  if (argo.isRestartHandled && argo.phase !== 'Progressing')
    return { state: 'failed', reason: { code: 'restart-canceled', oldPods: old } };
  return waiting(seen, { code: 'evicting-pods', oldPods: old }, ready);
}

function evaluateNewPods(seen: ArgoObservation, ready: number): RolloutOutcome {
  // Degraded means failure, unless an update was aborted. An aborted Rollout is always Degraded, but its stable pods
  // can still be restarted.
  if (seen.argo.phase === 'Degraded' && !seen.argo.isAborted) return failed('Degraded', seen.argo);
  return waiting(seen, { code: 'new-pods-not-ready' }, ready);
}

function evaluateUpdate(seen: ArgoObservation): RolloutOutcome {
  const { argo, rollout } = seen;
  if (argo.isAborted) return { state: 'failed', reason: { code: 'update-aborted' } };
  if (argo.phase === 'Degraded') return failed('Degraded', argo);
  if (argo.phase === 'Paused') return waiting(seen, { code: 'update-paused' });
  // Also wait until the previous pods are gone. After a promotion, they keep running for `scaleDownDelaySeconds`.
  const isReplaced = rollout.total <= rollout.updated && rollout.available >= rollout.desired;
  return argo.phase === 'Healthy' && isReplaced
    ? { state: 'ready', replicas: rollout.desired }
    : waiting(seen, { code: 'replacing-pods', updated: rollout.updated, desired: rollout.desired });
}

function failed(status: 'InvalidSpec' | 'Degraded', { message }: ArgoRollout): RolloutOutcome {
  return { state: 'failed', reason: { code: 'argo-rollout-failed', status, message } };
}

function waiting({ rollout }: ArgoObservation, progress: RolloutProgress, ready = 0): RolloutOutcome {
  return { state: 'late', ready, wanted: rollout.desired, progress };
}

/**
 * Whether the Rollout's status shows a finished restart. Unlike `evaluateArgoRollout`, this doesn't need the pods, so
 * it suits callers for which listing them would be too slow.
 */
export function isArgoRestartComplete(argo: ArgoRollout, { available, desired }: RolloutStatus): boolean {
  const isSettled = argo.phase === 'Healthy' || argo.phase === 'Paused' || argo.isAborted;
  return (
    argo.isRestartHandled && argo.observedGeneration >= argo.generation && isSettled && available >= desired
  );
}
