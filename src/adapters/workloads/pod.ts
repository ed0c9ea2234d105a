/** Parses a pod into the facts that the bot decides from. */

import { z } from 'zod';
import { ResourceName } from '../../core/names/names.ts';
import type { Container, ContainerExit, ContainerReference, Pod, StartError } from '../../core/ports/pods.ts';
import { isFixedAtStart, readsAnyKey, type SecretReference } from '../../core/ports/workloads.ts';
import { restartAnnotation } from '../clients/kubernetes/api.ts';
import { boundedText, listOf, StringMap } from '../clients/kubernetes/fields.ts';
import { parseManifest } from '../clients/kubernetes/parse-manifest.ts';
import { isOptionalSecret, PodSpec, secretReferencesOf } from './pod-spec.ts';

export const rolloutHashLabel = 'rollouts-pod-template-hash';

const Time = z.iso.datetime({ offset: true }).transform(Date.parse);

/** A message can contain a secret value, so only what it says about a start error is kept. */
const Complaint = z
  .string()
  .transform((message) => ({
    ...(/^(?:couldn't find key (?<key>\S{1,253}) in Secret [^/\s]+\/|secret ")(?<secret>[a-z0-9.-]{1,253})/.exec(
      message,
    )?.groups as { readonly secret?: string; readonly key?: string } | undefined),
    isAboutVariable: /invalid UTF-8|null? byte|setenv: invalid|argument list too long/.test(message),
  }))
  .optional()
  .catch(undefined);

/** A container that couldn't be started may have no times. */
const Terminated = z.object({
  exitCode: z.int(),
  reason: z.string().optional(),
  message: Complaint,
  startedAt: Time.nullish(),
  finishedAt: Time.nullish(),
});

/** Runtimes put a scheme or a repository before the digest, and those can differ between nodes. */
const ImageDigest = z
  .string()
  .transform((id) => /sha\d{3}:[\da-f]{64,128}$/.exec(id)?.[0])
  .optional()
  .catch(undefined);

const ContainerStatus = z.object({
  name: z.string(),
  imageID: ImageDigest,
  restartCount: z.int().default(0),
  state: z
    .object({
      running: z.object({ startedAt: Time }).optional(),
      waiting: z.object({ reason: z.string().default(''), message: Complaint }).optional(),
      terminated: Terminated.optional(),
    })
    .prefault({}),
  lastState: z.object({ terminated: Terminated.optional() }).prefault({}),
});

type ContainerStatus = z.infer<typeof ContainerStatus>;

const Manifest = z.object({
  metadata: z.object({
    name: ResourceName,
    creationTimestamp: Time,
    deletionTimestamp: z.string().nullish(),
    labels: StringMap,
    annotations: z.object({ [restartAnnotation]: boundedText().optional() }).optional(),
    ownerReferences: listOf(
      z.object({
        apiVersion: z.string(),
        kind: z.string(),
        name: z.string(),
        controller: z.boolean().optional(),
      }),
    ),
  }),
  spec: PodSpec,
  status: z
    .object({
      phase: z.string().default('Pending'),
      reason: z.string().optional(),
      conditions: listOf(
        z.object({ type: z.string(), status: z.string(), lastTransitionTime: Time.nullish() }),
      ),
      containerStatuses: listOf(ContainerStatus),
      initContainerStatuses: listOf(ContainerStatus),
    })
    .prefault({}),
});

type Manifest = z.infer<typeof Manifest>;

/** Throws a ZodError for anything but a pod. */
export function readPod(object: unknown): Pod {
  const manifest = parseManifest(Manifest, object);
  const { metadata, spec, status } = manifest;
  const ready = status.conditions.find(({ type }) => type === 'Ready');
  const sandbox = status.conditions.find(({ type }) => type === 'PodReadyToStartContainers');
  const statuses = [...status.initContainerStatuses, ...status.containerStatuses];
  return {
    name: metadata.name,
    owner: ownerOf(metadata),
    revision: revisionOf(metadata),
    restartMark: metadata.annotations?.[restartAnnotation],
    createdAt: metadata.creationTimestamp,
    phase: phaseOf(manifest),
    isReady: ready?.status === 'True',
    readinessSince: ready?.lastTransitionTime ?? metadata.creationTimestamp,
    ...(isCutOff(status) && { isCutOff: true }),
    // The kubelet removes a crashed pod's sandbox, which would look like a reboot.
    ...(hasCrashed(manifest)
      ? { hasCrashed: true }
      : { sandboxChangedAt: sandbox?.lastTransitionTime ?? undefined }),
    containers: [...spec.initContainers, ...spec.containers].map((container): Container => {
      const found = statuses.find(({ name }) => name === container.name);
      const read = {
        ...describeContainer(spec, container),
        ...readStatus(found),
        ...(found?.imageID !== undefined && { imageDigest: found.imageID }),
        ...(found?.state.waiting?.reason === 'CrashLoopBackOff' && { isInBackOff: true as const }),
      };
      return found && read.startError
        ? { ...read, startErrorSecrets: secretsBehind(found, read, spec), ...lackOf(found, read) }
        : read;
    }),
  };
}

function revisionOf({ labels = {} }: Manifest['metadata']): string | undefined {
  return labels[rolloutHashLabel] ?? labels['pod-template-hash'] ?? labels['controller-revision-hash'];
}

function isCutOff({ conditions }: Manifest['status']): boolean {
  const holds = (wanted: string): boolean =>
    conditions.some(({ type, status }) => type === wanted && status === 'True');
  return holds('ContainersReady') && !holds('Ready');
}

/** The name of the Deployment or Rollout that owns a ReplicaSet, which is named after it and a template hash. */
export function ownerOfReplicaSet(name: string): string {
  return name.replace(/-[^-]+$/, '');
}

function ownerOf({ ownerReferences, labels }: Manifest['metadata']): Pod['owner'] {
  const owner = ownerReferences.find(({ controller }) => controller);
  if (owner === undefined) return undefined;
  const { apiVersion, kind, name } = owner;
  // A CronJob names each Job after itself and the scheduled time.
  if (apiVersion === 'batch/v1' && /-\d+$/.test(name))
    return { kind: 'CronJob', name: name.replace(/-\d+$/, '') };
  if (apiVersion !== 'apps/v1') return undefined;
  if (kind === 'StatefulSet' || kind === 'DaemonSet') return { kind, name };
  if (kind !== 'ReplicaSet') return undefined;
  // A Rollout often has the same name as the Deployment from which it takes its pod template.
  return {
    kind: labels?.[rolloutHashLabel] === undefined ? 'Deployment' : 'Rollout',
    name: ownerOfReplicaSet(name),
  };
}

function phaseOf({ metadata, status }: Manifest): Pod['phase'] {
  if (metadata.deletionTimestamp != null) return 'terminating';
  if (status.phase === 'Failed' || status.phase === 'Succeeded') return 'evicted';
  const isUnschedulable = status.conditions.some(
    (each) => each.type === 'PodScheduled' && each.status === 'False',
  );
  return isUnschedulable ? 'unschedulable' : 'active';
}

/**
 * Since Kubernetes 1.35, such a container fails its pod even in a Deployment (KEP-5307). An eviction kills containers
 * too, but gives the pod a reason or the condition `DisruptionTarget`.
 */
function hasCrashed({ spec, status }: Manifest): boolean {
  const isDisrupted = status.conditions.some(
    ({ type, status }) => type === 'DisruptionTarget' && status === 'True',
  );
  if (status.phase !== 'Failed' || status.reason !== undefined || isDisrupted) return false;
  const runOnce = [...spec.initContainers, ...spec.containers].filter(
    ({ restartPolicy }) => restartPolicy === 'Never',
  );
  return [...status.initContainerStatuses, ...status.containerStatuses].some(
    ({ name, state }) =>
      (state.terminated?.exitCode ?? 0) !== 0 && runOnce.some((each) => each.name === name),
  );
}

function describeContainer(
  spec: PodSpec,
  container: PodSpec['containers'][number],
): Pick<Container, 'name' | 'isInit' | 'allowedStartMs' | 'references'> {
  const isInit = spec.initContainers.includes(container) && container.restartPolicy !== 'Always';
  const alone = isInit
    ? { containers: [], initContainers: [container] }
    : { containers: [container], initContainers: [] };
  return {
    name: container.name,
    isInit,
    allowedStartMs: allowedStartMs(container),
    // A storage driver reads its Secret for the whole pod, so that reference counts for every container.
    references: secretReferencesOf({ ...spec, ...alone })
      .filter(({ use, isUnmounted, isReadOnce }) => use !== 'image pull' && (isReadOnce ?? !isUnmounted))
      .map((each) => ({
        secret: each.secret,
        keys: each.keys,
        readAt: readTimeOf(each),
        ...(isOptionalSecret(spec, container, each.secret) && { isOptional: true }),
      })),
  };
}

/** The other probes only begin once the startup probe has passed. The defaults are those of Kubernetes. */
function allowedStartMs({
  startupProbe,
  readinessProbe,
  livenessProbe,
}: PodSpec['containers'][number]): number | undefined {
  const secondsOf = (probe: typeof startupProbe): number => {
    if (probe === undefined) return 0;
    const { initialDelaySeconds = 0, periodSeconds = 10, failureThreshold = 3 } = probe;
    return initialDelaySeconds + periodSeconds * failureThreshold;
  };
  const seconds = secondsOf(startupProbe) + Math.max(secondsOf(readinessProbe), secondsOf(livenessProbe));
  return seconds === 0 ? undefined : seconds * 1000;
}

function readTimeOf(reference: SecretReference): ContainerReference['readAt'] {
  if (reference.use === 'env') return 'container-start';
  return isFixedAtStart(reference) ? 'pod-start' : 'always';
}

/** The reasons for which the kubelet makes a container wait, apart from a crash and the normal steps of a start. */
const startErrors = new Map<string, StartError>([
  ['ErrImagePull', 'image-pull'],
  ['ImagePullBackOff', 'image-pull'],
  ['ErrImageNeverPull', 'image-pull'],
  ['ImageInspectError', 'image-pull'],
  ['InvalidImageName', 'image-pull'],
  ['RegistryUnavailable', 'image-pull'],
  ['SignatureValidationFailed', 'image-pull'],
  ['CreateContainerConfigError', 'config-error'],
  ['CreateContainerError', 'start-error'],
  ['RunContainerError', 'start-error'],
  ['PreCreateHookError', 'start-error'],
  ['PreStartHookError', 'start-error'],
  ['PostStartHookError', 'start-error'],
]);

function readStatus(
  status: ContainerStatus | undefined,
): Pick<Container, 'restartCount' | 'runningSince' | 'lastExit' | 'startError'> {
  if (status === undefined) return { restartCount: 0 };
  const { state, lastState, restartCount } = status;
  const terminated = state.terminated ?? lastState.terminated;
  return {
    restartCount,
    runningSince: state.running?.startedAt,
    lastExit: terminated && readExit(terminated),
    startError:
      terminated?.reason === 'StartError' && state.running === undefined
        ? 'start-error'
        : startErrors.get(state.waiting?.reason ?? ''),
  };
}

/** Only keeps a reference that the container has. */
function lackOf(
  { state: { waiting } }: ContainerStatus,
  { references }: Container,
): Pick<Container, 'lacks'> {
  const { secret, key } = waiting?.message ?? {};
  const found = references.find(
    (each) => each.secret === secret && (key === undefined || readsAnyKey(each, [key])),
  );
  return found && waiting?.reason === 'CreateContainerConfigError'
    ? { lacks: { secret: found.secret, key } }
    : {};
}

/** Returns the Secrets that a container's start error may be about. */
function secretsBehind(
  { state, lastState }: ContainerStatus,
  { references }: Container,
  { imagePullSecrets }: PodSpec,
): readonly string[] {
  const { reason = '', message } = state.waiting ?? {};
  if (['ErrImagePull', 'ImagePullBackOff'].includes(reason)) return imagePullSecrets.map(({ name }) => name);
  if (reason === 'CreateContainerConfigError') return [message?.secret ?? []].flat();
  // The hook runs inside the container. The runtime rejects a variable with a NUL byte, without naming its Secret.
  const reports = [state.waiting, state.terminated, lastState.terminated];
  const isAboutValues =
    reason === 'PostStartHookError' || reports.some((each) => each?.message?.isAboutVariable);
  return isAboutValues ? references.map(({ secret }) => secret) : [];
}

function readExit({ exitCode, reason, startedAt, finishedAt }: z.infer<typeof Terminated>): ContainerExit {
  const end = finishedAt ?? startedAt ?? 0;
  return {
    exitCode,
    isOutOfMemory: reason === 'OOMKilled',
    ...((reason === 'Unknown' || reason === 'ContainerStatusUnknown') && { isLost: true }),
    // The runtime reports the year 1970 as the start of a container that never ran.
    startedAt: startedAt || end,
    finishedAt: end,
  };
}
