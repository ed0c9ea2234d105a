/** What a workload's pods show about its state. */

import { z } from 'zod';
import { capitalise } from '../cards/card.ts';
import { count, listKeys, plural } from '../text.ts';
import { type ReasonIn, withParameters } from './table.ts';

/** Why a pod's problem is no evidence against its value. Each completes "… doesn't blame the new value, because …". */
const excuses = {
  node: 'its node was restarted or unreachable',
  stopped: 'the container stopped only once, and without an error',
  'other-container': 'that container doesn’t read it',
  peer: 'another workload that uses it hadn’t restarted yet',
  alone: 'it exited only once, while other pods worked with it',
  'new-image': 'the image may be the cause',
  'no-pod': 'the failure isn’t in a container that started with it',
} as const;

export const Excuse = z.enum(Object.keys(excuses) as (keyof typeof excuses)[]);

export type Excuse = z.infer<typeof Excuse>;

/** Why a pod doesn't work. It has only fixed fields, because a log or a termination message can contain the value. */
export const PodProblem = z.strictObject({
  cause: z.enum([
    'crash',
    'out-of-memory',
    'config-error',
    'start-error',
    'image-pull',
    'unschedulable',
    'evicted',
    'not-ready',
  ]),
  pod: z.string(),
  container: z.string().optional(),
  isInit: z.boolean().optional(),
  exitCode: z.int().optional(),
  restartCount: z.int().optional(),
  excuse: Excuse.optional(),
  /** The Secret, or the key in it, that the container waits for. */
  lacks: z.strictObject({ secret: z.string(), key: z.string().optional() }).optional(),
});

export type PodProblem = z.infer<typeof PodProblem>;

/** A container that runs another image than before the change. `from` and `to` are digests. */
export const ImageChange = z.strictObject({ container: z.string(), from: z.string(), to: z.string() });

export type ImageChange = z.infer<typeof ImageChange>;

/** The pod that an unfinished rollout is waiting for: one that doesn't work, or one that is still terminating. */
export const AwaitedPod = z.union([
  PodProblem,
  z.strictObject({ cause: z.literal('terminating'), pod: z.string() }),
]);

export type AwaitedPod = z.infer<typeof AwaitedPod>;

/** Continues the description of an unfinished rollout. */
export function describeAwaited(awaited: AwaitedPod | undefined): string {
  if (awaited === undefined) return '';
  if (awaited.cause === 'terminating')
    return `. It is waiting for pod ${awaited.pod}, which is still terminating`;
  const node = awaited.cause === 'not-ready' && awaited.excuse === 'node' ? `, because ${excuses.node}` : '';
  return `. ${capitalise(describePodProblem(awaited, ' yet'))}${node}`;
}

/** A workload's health before a change. `restarted` means that it worked, but had restarted at some earlier time. */
export const EarlierHealth = z.enum(['healthy', 'restarted', 'starting', 'failing', 'new']);

export type EarlierHealth = z.infer<typeof EarlierHealth>;

/** Why the API server refuses a controller's pods. Each completes "…, because". */
const refusals = {
  quota: 'the namespace’s ResourceQuota is full',
  'quota-resources': 'a ResourceQuota requires resource requests or limits that they lack',
  'limit-range': 'they violate the namespace’s LimitRange',
  'pod-security': 'they violate the namespace’s Pod Security level',
  admission: 'an admission policy denied them',
  'webhook-down': 'an admission webhook can’t be called',
  'service-account': 'their ServiceAccount doesn’t exist',
  other: 'the API server refused them',
} as const;

const CreationRefusal = z.enum(Object.keys(refusals) as (keyof typeof refusals)[]);

export type CreationRefusal = z.infer<typeof CreationRefusal>;

function describeNotCreated({ refusal }: { readonly refusal?: CreationRefusal | undefined }): string {
  return `Kubernetes couldn’t create its new pods${refusal === undefined ? '' : `, because ${refusals[refusal]}`}`;
}

const failure = {
  /** How many of the workload's pods are ready, with whichever value. */
  serving: z.int(),
  /** Absent if unknown. */
  before: EarlierHealth.optional(),
};

export const podReasons = {
  /** Every pod has the new value and works. */
  'rolled-out': withParameters({ replicas: z.int() }, (reason) =>
    reason.replicas === 0 ? 'no pods' : count(reason.replicas, 'replica'),
  ),
  /** A new pod doesn't work yet, but still may. */
  'pod-starting': withParameters(
    { problem: PodProblem, serving: z.int() },
    (reason) =>
      `${describePodProblem(reason.problem, ' yet')}${reason.serving === 0 ? ', and no pod is serving' : ''}`,
  ),
  /** The new pods are ready, and have to keep running for the settle time. */
  settling: withParameters({ seconds: z.int(), terminating: z.string().optional() }, (reason) =>
    reason.terminating === undefined
      ? `checking that the new pods keep running for ${reason.seconds} s`
      : `waiting for old pod ${reason.terminating} to finish terminating`,
  ),
  /**
   * `isLaterPod` is set if the pod was created after the rollout had been verified. `staysVerified` is set too if the
   * watch found that while other pods served.
   */
  'pod-failing': withParameters(
    {
      problem: PodProblem,
      ...failure,
      isLaterPod: z.literal(true).optional(),
      /** Set if an earlier operation gave the pod the value. */
      hadValue: z.literal(true).optional(),
      staysVerified: z.literal(true).optional(),
      newImage: ImageChange.optional(),
    },
    (reason) => `${describePodProblem(reason.problem)}, and ${describeServing(reason.serving)}`,
  ),
  /** A pod of a later rollout fails. `wasVerified` is set if the change's own pods had been verified. */
  'rollout-replaced': withParameters(
    { problem: PodProblem, serving: z.int(), wasVerified: z.boolean() },
    (reason) =>
      `in that rollout, ${describePodProblem(reason.problem)}, and ${describeServing(reason.serving)}`,
  ),
  /** The bot only watches the verified pods, because a later one may have this version. */
  superseded: withParameters(
    { newest: z.int() },
    ({ newest }) => `this version is no longer the newest, so a later pod’s failure may be due to v${newest}`,
  ),
  /** The controller created no new pod, for example because of a quota. Stored reasons may have an `excuse`, which has no effect. */
  'pods-not-created': withParameters(
    { ...failure, refusal: CreationRefusal.optional(), excuse: Excuse.optional() },
    (reason) => `${describeNotCreated(reason)}, and ${describeServing(reason.serving)}`,
  ),
  /** The API server refuses the new pods, but that isn't known to have broken anything. */
  'pods-refused': withParameters({ refusal: CreationRefusal }, describeNotCreated),
  /** Something restored the pod template from before the restart, so the old pods were kept. */
  'restart-reverted': withParameters(
    { pod: z.string(), oldPods: z.int() },
    (reason) =>
      `the restart was reverted, so ${namePods(reason)} still ${plural(reason.oldPods, 'has', 'have')} the old value`,
  ),
  'old-pod-running': withParameters(
    { pod: z.string(), oldPods: z.int(), isTerminating: z.boolean() },
    (reason) =>
      `${namePods(reason)} ${plural(reason.oldPods, 'is', 'are')} still ${reason.isTerminating ? 'terminating' : 'running'} with the old value`,
  ),
  /** A StatefulSet replaces no pod while one of its old pods isn't ready. */
  'update-blocked-by-pod': withParameters(
    { pod: z.string(), isInBackOff: z.literal(true).optional() },
    (reason) =>
      reason.isInBackOff
        ? `pod ${reason.pod} is in CrashLoopBackOff, and may wait five minutes for its next start`
        : `Kubernetes won’t replace pod ${reason.pod} while it isn’t ready`,
  ),
  /** The time ran out, but new pods keep becoming ready. */
  'still-rolling-out': withParameters(
    { ready: z.int(), wanted: z.int(), awaited: AwaitedPod.optional() },
    (reason) =>
      `its rollout is still making progress, with ${reason.ready} of ${reason.wanted} replicas ready${describeAwaited(reason.awaited)}`,
  ),
  'wait-cancelled': 'Chatelaine stopped waiting for its pods, because someone started an undo',
  /** The workload failed after the change, and works again. */
  recovered: 'its pods failed at first, but are running again',
  'no-pods': { it: 'has no running pods' },
  /** `error` is the API client's description of the failure. */
  'pods-unreadable': withParameters(
    { error: z.string() },
    (reason) => `Chatelaine couldn’t check its pods (${reason.error})`,
  ),
};

type PodReason = ReasonIn<typeof podReasons>;

type Coded = { readonly code: string } | undefined;

export function isPodReason(reason: Coded): reason is PodReason {
  return reason !== undefined && reason.code in podReasons;
}

export type FailureReason = Extract<PodReason, { code: 'pod-failing' | 'pods-not-created' }>;

/** Whether the reason means that the workload doesn't work. */
export function isFailure(reason: Coded): reason is FailureReason {
  return reason?.code === 'pod-failing' || reason?.code === 'pods-not-created';
}

export function isInLaterPod(reason: Coded): boolean {
  return isFailure(reason) && reason.code === 'pod-failing' && reason.isLaterPod === true;
}

export function staysVerified(reason: Coded): boolean {
  return isFailure(reason) && reason.code === 'pod-failing' && reason.staysVerified === true;
}

/** Returns the image that came with the value, if a pod fails with both. Either may be the cause. */
export function newImageOf(reason: Coded): ImageChange | undefined {
  return isFailure(reason) && reason.code === 'pod-failing' ? reason.newImage : undefined;
}

/** Whether the pods are held up by something other than the value, such as their image, a quota or another release. */
export function isUnrelatedToValue(reason: Coded): boolean {
  if (!isPodReason(reason)) return false;
  // Every pod is briefly unready before its containers start.
  if (reason.code === 'pod-starting')
    return reason.problem.excuse === 'no-pod' && reason.problem.cause !== 'not-ready';
  if (isFailure(reason)) return excuseOf(reason) === 'no-pod';
  return reason.code === 'pods-refused' || reason.code === 'rollout-replaced';
}

/** Describes a failure that may be over. */
export function describePastFailure(reason: FailureReason): string {
  const cause =
    reason.code === 'pod-failing'
      ? pastCauses[reason.problem.cause](reason.problem)
      : describeNotCreated(reason);
  return `${cause}, ${reason.serving === 0 ? 'and no pod was serving' : `while ${count(reason.serving, 'other pod')} kept serving`}`;
}

const pastCauses: Readonly<Record<PodProblem['cause'], (problem: PodProblem) => string>> = {
  crash: describePodProblem,
  'out-of-memory': describePodProblem,
  evicted: describePodProblem,
  'config-error': (problem) => `${nameContainer(problem)} couldn’t start because of its configuration`,
  'start-error': (problem) => `${nameContainer(problem)} couldn’t be started`,
  'image-pull': (problem) => `${nameContainer(problem)} couldn’t pull its image`,
  unschedulable: (problem) => `${nameContainer(problem)} couldn’t be scheduled`,
  'not-ready': (problem) => `${nameContainer(problem)} wasn’t ready`,
};

function namePods({ pod, oldPods }: { readonly pod: string; readonly oldPods: number }): string {
  return oldPods === 1 ? `pod ${pod}` : `pod ${pod} and ${oldPods - 1} more`;
}

function describeServing(serving: number): string {
  if (serving === 0) return 'no pod is serving';
  return `${count(serving, 'other pod')} ${plural(serving, 'is', 'are')} still serving`;
}

function nameContainer({ pod, container, isInit }: PodProblem): string {
  return container === undefined
    ? `pod ${pod}`
    : `${isInit ? 'init ' : ''}container ${container} in pod ${pod}`;
}

function describeRestarts({ restartCount = 0 }: PodProblem): string {
  return restartCount === 0 ? '' : ` (${count(restartCount, 'restart')})`;
}

function describePodProblem(problem: PodProblem, yet = ''): string {
  const { cause, exitCode } = problem;
  const restarts = describeRestarts(problem);
  const predicates: Record<PodProblem['cause'], string> = {
    crash: `crashed with exit code ${exitCode}${restarts}`,
    'out-of-memory': `ran out of memory${restarts}`,
    'config-error': `can’t start because ${describeConfigError(problem)}`,
    'start-error': 'can’t be started by the container runtime',
    'image-pull': 'can’t pull its image',
    unschedulable: `can’t be scheduled on any node${yet}`,
    evicted: 'was evicted',
    'not-ready': describeUnready(problem, yet),
  };
  return `${nameContainer(problem)} ${predicates[cause]}`;
}

function describeConfigError({ lacks, excuse }: PodProblem): string {
  if (lacks !== undefined)
    return `Secret ${lacks.secret} ${lacks.key === undefined ? 'doesn’t exist' : `lacks ${listKeys([lacks.key])}`}`;
  const missing =
    excuse === 'no-pod' ? 'a missing ConfigMap or another missing Secret' : 'a missing Secret key';
  return `of its configuration, such as ${missing}`;
}

function describeUnready({ excuse }: PodProblem, yet: string): string {
  return excuse === 'no-pod' && yet === ''
    ? 'hasn’t started its app, probably because it is waiting for a volume, an image or an init container'
    : `isn’t ready${yet}`;
}

const earlierHealth: Readonly<Record<EarlierHealth, string>> = {
  healthy: 'It was healthy before the change.',
  restarted: 'It was working before the change, but had restarted earlier.',
  new: 'It was waiting for its Secret until now, so the cause may be a value or its other settings.',
  starting: 'It wasn’t ready before the change either.',
  failing: 'It was already failing before the change, so the new value may not be the cause.',
};

export function excuseOf(reason: FailureReason): Excuse | undefined {
  return reason.code === 'pod-failing' ? reason.problem.excuse : 'no-pod';
}

function describeExcuse(excuse: Excuse): string {
  return `Chatelaine doesn’t blame the new value, because ${excuses[excuse]}.`;
}

export function describeImageChange({ container, from, to }: ImageChange): string {
  const shorten = (digest: string): string => digest.slice(0, 'sha256:'.length + 12);
  return `Container ${container} now runs another image (${shorten(to)} instead of ${shorten(from)}).`;
}

/** Describes an exit from which a container has recovered. */
export function describeRestart({ excuse, ...problem }: PodProblem): string {
  const cause = problem.cause === 'out-of-memory' ? 'it ran out of memory' : `exit code ${problem.exitCode}`;
  const subject = nameContainer(problem);
  return `${capitalise(subject)} was restarted (${cause}). ${excuse === undefined ? '' : describeExcuse(excuse)}`.trim();
}

/** Returns a sentence that says whether the change is the likely cause of the failure. */
export function describeEarlierHealth(reason: FailureReason): string {
  const { before } = reason;
  const excuse = excuseOf(reason);
  const image = newImageOf(reason);
  if (image !== undefined)
    return `${describeImageChange(image)} ${describeExcuse('new-image')} An undo would only restore the value. To restore the image, add @${image.from} to its name in Git.`;
  if (excuse !== undefined) return describeExcuse(excuse);
  if (reason.code === 'pod-failing' && reason.hadValue)
    return 'It had already failed with this value before this attempt.';
  return before === undefined
    ? 'Chatelaine can’t tell whether it was healthy before the change.'
    : earlierHealth[before];
}
