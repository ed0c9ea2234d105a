/** Decides whether a workload has the newest value, from when the containers that read it started. */

import { type Pod, startedAfter } from '../../core/ports/pods.ts';
import {
  isReconciled,
  mayIgnoreFileUpdates,
  readsAnyKey,
  reconcilerOf,
  type Workload,
} from '../../core/ports/workloads.ts';
import { isWorkloadDoubt } from '../../core/reasons/workloads.ts';
import type { Consumer } from '../../engine/permissions/visible-secrets.ts';
import type { ObservedConsumer } from '../delivery/observe-pods.ts';
import { keepsPreviousValue } from '../delivery/plan/restart-decision.ts';
import { type ReadsValue, valueReadAt } from '../verdict/pod-values.ts';
import { hasRead, inSecretSince, isMarkedVerified, type NewestValue, wasVerified } from './newest-value.ts';

type Certainty = 'yes' | 'no' | 'unknown';

/** Whether a workload lacks the newest version: certainly (`no`) or possibly (`unknown`). */
export function isBehind(consumer: ObservedConsumer, newest: NewestValue, answer: 'no' | 'unknown'): boolean {
  return newest.isReadBy(consumer.reader) && hasUsedKeys(consumer, newest) === answer;
}

/** Whether a workload started with an older value than one of these. If `isRereadingUnknown`, it may have the new one. */
export function isOutdated(consumer: ObservedConsumer, newest: readonly NewestValue[]): boolean {
  return newest.some((each) => isBehind(consumer, each, 'no') && !mayHaveReloaded(consumer, each));
}

/**
 * Whether Reloader may have restarted the workload for this value, although its containers seem to be older. Kubernetes
 * reports whole seconds, so a container that starts in the second of the write appears to precede it.
 */
export function mayHaveReloaded(consumer: ObservedConsumer, newest: NewestValue): boolean {
  const { workload, reader, pods } = consumer;
  if (workload.restartedBy.who !== 'reloader' || pods === undefined || 'code' in pods) return false;
  const reads = selectReferences(consumer, newest);
  const isRecent = (pod: Pod): boolean =>
    startedAfter(lastReadAt(pod, reads) ?? Number.POSITIVE_INFINITY, Date.parse(newest.writtenAt)) !== 'no';
  return hasRead(reader, newest) && pods.every(isRecent);
}

/** The restart annotation, without the `~TIME` suffix that is added for another restart with the same value. */
export function baseRestartMark({ restartMark }: Pick<Pod, 'restartMark'>): string | undefined {
  return restartMark?.split('~', 1)[0];
}

/** Whether only a person can restart the workload, as with Dragonfly. */
export function isRestartedByHand({ workload }: Consumer): boolean {
  return workload.restartedBy.who === 'no' && !isReconciled(workload.kind) && keepsPreviousValue(workload);
}

/** Whether a workload has the newest value of every key that it uses. */
function hasUsedKeys(consumer: ObservedConsumer, newest: NewestValue): Certainty {
  const whole = hasVersion(consumer, newest);
  if (whole === 'yes' || newest.partial === undefined) return whole;
  const affected = newest.partial.affectedUses(consumer);
  if (affected !== undefined && hasVersion({ ...consumer, ...affected }, newest) !== 'yes') return whole;
  return hasVersion(consumer, newest.partial.base);
}

function hasVersion(consumer: ObservedConsumer, newest: NewestValue): Certainty {
  const { workload, reader, pods } = consumer;
  if (isUnverifiable(workload)) return 'unknown';
  if (isCoveredByVerification(consumer, newest) || !keepsPreviousValue(workload, newest)) return 'yes';
  if (isReconciled(workload.kind)) return unlessStale(hasApplied(consumer, newest), workload, newest);
  if (pods === undefined || 'code' in pods) return hasRead(reader, newest) ? 'unknown' : 'no';
  const answers = pods.map((pod) => podHasVersion(pod, consumer, newest));
  return (
    (['no', 'unknown'] as const).find((each) => answers.includes(each)) ??
    unlessStale('yes', workload, newest)
  );
}

/** A later ExternalSecret can only have synced this value, but its Secret may have existed before, with another. */
function isCoveredByVerification(consumer: ObservedConsumer, newest: NewestValue): boolean {
  const { workload, reader, pods = [] } = consumer;
  if (predatesUnreadFile(consumer, newest)) return false;
  if (wasVerified(reader, newest)) return true;
  if (!isMarkedVerified(reader, newest) || !hasRead(reader, newest) || 'code' in pods) return false;
  const reads = selectReferences(consumer, newest);
  const times = [Date.parse(workload.appliedAt ?? ''), ...pods.map((pod) => lastReadAt(pod, reads))];
  return !times.some((at) => at !== undefined && at < (reader.syncsSince ?? 0));
}

function predatesUnreadFile(consumer: ObservedConsumer, newest: NewestValue): boolean {
  const { pods = [] } = consumer;
  if (newest.isInUnreadFile?.(consumer) !== true || 'code' in pods) return false;
  return pods.some((pod) => podHasVersion(pod, consumer, newest) === 'no');
}

/** After a stale read, a restart shows nothing. A HelmRelease is the exception, because only changed values upgrade it. */
function unlessStale(answer: Certainty, { kind }: Workload, { hadStaleRead }: NewestValue): Certainty {
  return answer === 'yes' && hadStaleRead && reconcilerOf(kind)?.updates !== 'on-change' ? 'unknown' : answer;
}

function isUnverifiable({ restartedBy }: Workload): boolean {
  return restartedBy.who === 'no' && isWorkloadDoubt(restartedBy.reason);
}

/** The bot restarts a workload only after its Secret has changed, so its annotation shows that the value has arrived. */
function isMarked(object: Pod | Workload, { mark }: NewestValue): boolean {
  return mark !== undefined && baseRestartMark(object) === mark;
}

/** Whether Flux has applied a Kustomization or HelmRelease with the value. */
function hasApplied(consumer: Consumer, newest: NewestValue): Certainty {
  const { workload } = consumer;
  if (isMarked(workload, newest)) return 'yes';
  const appliedAt = Date.parse(workload.appliedAt ?? '');
  if (Number.isNaN(appliedAt)) return newest.isWrittenByBot ? 'no' : 'unknown';
  // Flux upgrades a release only when its values have changed.
  const followsSecret = reconcilerOf(workload.kind)?.updates === 'on-change' && newest.isWrittenByBot;
  return wasReadInTime(appliedAt, followsSecret, consumer, newest);
}

/** Argo Rollouts restarts pods without annotating them. */
function markedObjectOf(pod: Pod, workload: Workload): Pod | Workload {
  return workload.kind === 'Rollout' && pod.phase === 'active' ? workload : pod;
}

function podHasVersion(pod: Pod, consumer: Consumer, newest: NewestValue): Certainty {
  const { workload, reader } = consumer;
  if (isMarked(markedObjectOf(pod, workload), newest)) return 'yes';
  const reads = selectReferences(consumer, newest);
  const isReloaded = workload.restartedBy.who === 'reloader';
  // Reloader also restarts apps that read the Secret through the Kubernetes API.
  const isReferenced = pod.containers.some(({ references }) => references.some(reads));
  const readAt = lastReadAt(pod, isReferenced ? reads : undefined);
  // A container that has yet to start will get whatever the Secret has.
  if (readAt === undefined) return pod.phase !== 'active' || hasRead(reader, newest) ? 'yes' : 'no';
  const answer = wasReadInTime(readAt, isReloaded, consumer, newest);
  // The pod was created from an earlier template, which didn't use the Secret.
  return answer === 'yes' && !isReferenced && !isReloaded ? 'unknown' : answer;
}

/** A container that is waiting after a crash holds no value, so the start of its last run dates it. */
function lastReadAt(pod: Pod, reads: ReadsValue | undefined): number | undefined {
  if (pod.phase !== 'active') return valueReadAt(pod, reads);
  const containers = pod.containers.map((each) => ({
    ...each,
    runningSince: each.runningSince ?? each.lastExit?.startedAt,
  }));
  return valueReadAt({ ...pod, containers }, reads);
}

/** Selects the references through which a container gets the workload's keys only when it starts. */
function selectReferences({ workload, reader }: Consumer, { isOtherLogin }: NewestValue): ReadsValue {
  const references = workload.references ?? [{ keys: undefined }];
  const keys = references.every((each) => each.keys !== undefined)
    ? references.flatMap((each) => each.keys ?? [])
    : undefined;
  return (reference) =>
    reference.secret === reader.targetSecret &&
    (reference.readAt !== 'always' || isOtherLogin === true || mayIgnoreFileUpdates(workload)) &&
    readsAnyKey(reference, keys);
}

/**
 * Whether something that read the Secret at this time got the value. `followsSecret` means that it is restarted
 * whenever the Secret changes. Anything else may have started after the write, but before the sync.
 */
function wasReadInTime(
  readAt: number,
  followsSecret: boolean,
  { reader }: Consumer,
  newest: NewestValue,
): Certainty {
  if (!hasRead(reader, newest)) return 'no';
  if (readAt >= inSecretSince(reader, newest)) return 'yes';
  const writtenAt = Date.parse(newest.writtenAt);
  if (startedAfter(readAt, writtenAt) === 'yes') return followsSecret ? 'yes' : 'unknown';
  // External Secrets also reports whole seconds, so equal times don't tell which came first.
  const isBefore = newest.isInSecret === true ? readAt < writtenAt : readAt <= writtenAt;
  return isBefore ? 'no' : 'unknown';
}
