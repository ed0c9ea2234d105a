/** Decides which pods can blame a value: only those of its own rollout. The wait, the watch and every recheck ask this. */

import type { Pod } from '../../../core/ports/pods.ts';
import { type ImageChange, isFailure, type PodProblem } from '../../../core/reasons/pods.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import type { ConsumerProgress, NewPods } from '../state.ts';
import { isNewPod, revisionsOf, withReason } from './evidence.ts';
import { findImageChanges } from './images.ts';

type Rollout = Pick<ConsumerProgress, 'before' | 'newPods'>;

/** Reloader starts a rollout for each Secret that has changed, all within this time. */
const reloadsMs = 5_000;

/** Returns the revisions that the restart has made: the first new one, once it has a pod. */
export function findOwnRevisions(
  consumer: ConsumerProgress,
  newPods: NewPods,
  pods: readonly Pod[],
): string[] {
  const { by, kind, before, secrets = [] } = consumer;
  const { mark, since, revisions = [] } = newPods;
  // Argo Rollouts restarts pods without annotating them.
  const hasMark = (pod: Pod): boolean => mark === undefined || kind === 'Rollout' || pod.restartMark === mark;
  const created = pods.filter(
    (pod) => isNewPod(pod, newPods) && hasMark(pod) && !before?.revisions.includes(pod.revision ?? ''),
  );
  const until = Math.max(
    revisions.length === 0
      ? Math.min(...created.map(({ createdAt }) => createdAt))
      : Number.NEGATIVE_INFINITY,
    by === 'reloader' && secrets.length > 1 ? since + reloadsMs : Number.NEGATIVE_INFINITY,
  );
  return [...new Set([...revisions, ...revisionsOf(created.filter(({ createdAt }) => createdAt <= until))])];
}

/** Whether a pod has a template that someone else has deployed since the restart. */
export function isOfOtherRollout({ revision }: Pod, { before, newPods }: Rollout): boolean {
  if (revision === undefined || newPods?.revisions === undefined) return false;
  return ![...newPods.revisions, ...(before?.revisions ?? [])].includes(revision);
}

/** Whether a pod is of a rollout that had failed before the operation began, as when a sync repeats a restart. */
export function wasFailingBefore({ revision = '' }: Pod, { before }: Rollout): boolean {
  return before?.health === 'failing' && before.revisions.includes(revision);
}

export function ownPods(pods: readonly Pod[], rollout: Rollout): readonly Pod[] {
  return pods.filter((pod) => !isOfOtherRollout(pod, rollout));
}

/** `problem` is that of one of `pods`, and has lasted long enough to count. */
export function failureReason(
  rollout: Rollout,
  pods: readonly Pod[],
  problem: PodProblem,
  serving: number,
): Extract<Reason, { code: 'pod-failing' | 'rollout-replaced' }> {
  const pod = pods.find(({ name }) => name === problem.pod);
  const verifiedUntil = rollout.newPods?.createdUntil;
  if (pod !== undefined && isOfOtherRollout(pod, rollout))
    return { code: 'rollout-replaced', problem, serving, wasVerified: verifiedUntil !== undefined };
  const isLaterPod = pod !== undefined && pod.createdAt > (verifiedUntil ?? Number.POSITIVE_INFINITY);
  const newImage = pod && findSuspectImage(pod, problem, rollout);
  return {
    code: 'pod-failing',
    problem,
    ...(newImage && { problem: { ...problem, excuse: 'new-image' }, newImage }),
    serving,
    before: rollout.before?.health,
    ...(isLaterPod && { isLaterPod }),
    ...valueField(pod, rollout),
  };
}

function valueField(pod: Pod | undefined, rollout: Rollout): { readonly hadValue?: true } {
  const hasMark = pod?.restartMark !== undefined && pod.restartMark === rollout.newPods?.mark;
  return hasMark && wasFailingBefore(pod, rollout) ? { hadValue: true } : {};
}

/** No image explains a pull or a configuration that fails because of the Secret. */
function findSuspectImage(
  pod: Pod,
  { cause, container, excuse }: PodProblem,
  { before }: Rollout,
): ImageChange | undefined {
  if (excuse !== undefined || cause === 'image-pull' || cause === 'config-error') return undefined;
  const changes = findImageChanges([pod], before);
  return changes.find((each) => each.container === container) ?? changes[0];
}

/** A reason that isn't a failure leaves the workload unverified. */
export function withDoubt(consumer: ConsumerProgress, reason: Reason): ConsumerProgress {
  return withReason(consumer, isFailure(reason) ? 'failed' : 'late', reason);
}

export function wasReplaced({ reason }: Pick<ConsumerProgress, 'reason'>): boolean {
  return reason?.code === 'rollout-replaced';
}
