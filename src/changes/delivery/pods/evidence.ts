/** Sorts a workload's pods into those from before its restart and those that have the new value. */

import { type Pod, startedAfter } from '../../../core/ports/pods.ts';
import type { EarlierHealth } from '../../../core/reasons/pods.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import { countServing, type FailureRules, findFailure, findPodProblem } from '../../verdict/pod-health.ts';
import { usualStartMs } from '../../verdict/pod-starts.ts';
import { valueReadAt } from '../../verdict/pod-values.ts';
import type { ConsumerProgress, NewPods, PodBaseline } from '../state.ts';
import { imagesOf } from './images.ts';

/** Summarises a workload's pods before its Secret changes. */
export function podBaselineOf(pods: readonly Pod[], rules: FailureRules): PodBaseline {
  const starts = pods.flatMap(({ containers }) =>
    containers.flatMap(({ runningSince }) => runningSince ?? []),
  );
  const images = imagesOf(pods);
  return {
    health: healthOf(pods, rules),
    revisions: revisionsOf(pods),
    lastStartAt: starts.reduce((latest, each) => Math.max(latest, each), 0),
    startMs: usualStartMs(pods.filter((pod) => countServing([pod], rules) === 1)),
    ...(images.length > 0 && { images }),
  };
}

export function revisionsOf(pods: readonly Pod[]): string[] {
  return [...new Set(pods.flatMap(({ revision }) => revision ?? []))];
}

function healthOf(pods: readonly Pod[], rules: FailureRules): EarlierHealth | undefined {
  if (findFailure(pods, rules) !== undefined) return 'failing';
  if (countServing(pods, rules) === 0) return findPodProblem(pods, rules) && 'starting';
  const hasRestarted = pods.some(({ containers }) => containers.some(({ restartCount }) => restartCount > 0));
  return hasRestarted ? 'restarted' : 'healthy';
}

/**
 * Whether the pod was created after the Secret changed. Kubernetes reports whole seconds, and a pod can be created in
 * the second of the change, so its annotation or revision decides where it can.
 */
export function isNewPod(pod: Pod, { since, mark, createdFrom, oldRevisions }: NewPods): boolean {
  if (mark !== undefined && pod.restartMark === mark) return true;
  if (pod.revision !== undefined && oldRevisions?.includes(pod.revision) === false) return true;
  return (
    startedAfter(pod.createdAt, since) === 'yes' || pod.createdAt >= (createdFrom ?? Number.POSITIVE_INFINITY)
  );
}

/** Returns the pods in which a container still runs that started before the Secret changed. */
export function podsWithOldValue(pods: readonly Pod[], newPods: NewPods): readonly Pod[] {
  return pods.filter(
    (pod) =>
      !isNewPod(pod, newPods) &&
      startedAfter(valueReadAt(pod) ?? Number.POSITIVE_INFINITY, newPods.since) !== 'yes',
  );
}

/** Returns the reason that names the pods with the old value, or undefined if there are none. */
export function oldPodReason(old: readonly Pod[]): Extract<Reason, { code: 'old-pod-running' }> | undefined {
  const pod = old.find(({ phase }) => phase !== 'terminating') ?? old[0];
  const isTerminating = pod?.phase === 'terminating';
  return pod && { code: 'old-pod-running', pod: pod.name, oldPods: old.length, isTerminating };
}

/**
 * A later restart overwrites the annotation, and its pods may date from the very second of the change. Once the rollout
 * is complete, they count as new: their template came after the bot's own restart, which came after the sync.
 */
export function withLaterRestart(
  pods: readonly Pod[],
  newPods: NewPods,
  before: PodBaseline | undefined,
): NewPods {
  const isLater = ({ phase, restartMark, revision = '', createdAt }: Pod): boolean =>
    phase === 'active' &&
    restartMark !== undefined &&
    before?.revisions.includes(revision) === false &&
    startedAfter(createdAt, newPods.since) !== 'no';
  const later = revisionsOf(podsWithOldValue(pods, newPods).filter(isLater));
  if (newPods.mark === undefined || later.length !== 1) return newPods;
  const known = [...(before?.revisions ?? []), ...revisionsOf(pods)];
  return { ...newPods, oldRevisions: known.filter((each) => !later.includes(each)) };
}

export function withReason(
  consumer: ConsumerProgress,
  state: ConsumerProgress['state'],
  reason: Reason,
): ConsumerProgress {
  return { ...consumer, state, reason };
}

/** Identifies a pod together with the current run of each container. */
export function runOf({ name, createdAt, containers }: Pod): string {
  return [name, createdAt, ...containers.map(({ restartCount }) => restartCount)].join('/');
}
