/**
 * What the bot knows about a pod. Times are milliseconds since 1970, in whole seconds. No field holds text from the
 * app, because a log or a termination message can contain a secret value.
 */

export interface Pod {
  readonly name: string;
  /** The workload that controls the pod. Absent for any other owner, such as a Job without a CronJob. */
  readonly owner?:
    | {
        readonly kind: 'Deployment' | 'StatefulSet' | 'DaemonSet' | 'Rollout' | 'CronJob';
        readonly name: string;
      }
    | undefined;
  /** The hash of the pod template from which it was created. */
  readonly revision?: string | undefined;
  /** The value of the bot's restart annotation. */
  readonly restartMark?: string | undefined;
  readonly createdAt: number;
  /** `evicted` covers every pod that the kubelet has stopped or refused for good. */
  readonly phase: 'unschedulable' | 'active' | 'terminating' | 'evicted';
  /** Set with `evicted` if the pod ended because a container with its own `restartPolicy: Never` failed. */
  readonly hasCrashed?: true | undefined;
  readonly isReady: boolean;
  /** When the pod last became ready, or stopped being ready. */
  readonly readinessSince: number;
  /** Set if the pod isn't ready although its containers last reported that they are, as when its node is unreachable. */
  readonly isCutOff?: true | undefined;
  /** When its sandbox was last created or lost. A reboot of the node replaces the sandbox, and a crash doesn't. */
  readonly sandboxChangedAt?: number | undefined;
  readonly containers: readonly Container[];
}

export interface Container {
  readonly name: string;
  /** An init container runs once. A sidecar is an init container that keeps running, and counts as an ordinary one. */
  readonly isInit: boolean;
  /** How long its probes may fail after it has started. Absent if it has none. */
  readonly allowedStartMs?: number | undefined;
  /** The ways in which it reads Secrets. */
  readonly references: readonly ContainerReference[];
  /** The digest of the image that it runs, such as `sha256:…`. Absent until the kubelet reports one. */
  readonly imageDigest?: string | undefined;
  readonly restartCount: number;
  /** Present while the container runs. */
  readonly runningSince?: number | undefined;
  /** How its latest finished run ended. */
  readonly lastExit?: ContainerExit | undefined;
  /** Set while the kubelet delays its next start after a crash, for up to five minutes. */
  readonly isInBackOff?: true | undefined;
  /** Present if the kubelet can't start the container. */
  readonly startError?: StartError | undefined;
  /** The Secrets that the start error may be about, such as one that lacks a key, or the pull Secrets. */
  readonly startErrorSecrets?: readonly string[] | undefined;
  /** The Secret, or the key in it, whose absence the kubelet gives as the start error. */
  readonly lacks?: { readonly secret: string; readonly key: string | undefined } | undefined;
}

export interface ContainerReference {
  readonly secret: string;
  /** Set if the container starts without that Secret too. */
  readonly isOptional?: true;
  /** Absent if it reads every key. */
  readonly keys?: readonly string[] | undefined;
  /**
   * When the value is read. Environment variables are set whenever the container starts. A `subPath` mount, or a file
   * that an init container reads, may date from the start of the pod. The kubelet keeps other mounted files up to date.
   */
  readonly readAt: 'container-start' | 'pod-start' | 'always';
}

export interface ContainerExit {
  readonly exitCode: number;
  readonly isOutOfMemory: boolean;
  /** Set if the kubelet didn't see the container exit, as after a reboot of the node. */
  readonly isLost?: true | undefined;
  readonly startedAt: number;
  readonly finishedAt: number;
}

/** `config-error` usually means that a Secret, a ConfigMap or one of their keys is missing. */
export type StartError = 'image-pull' | 'config-error' | 'start-error';

/**
 * Whether a pod or container started after `time`, in milliseconds. Kubernetes reports whole seconds, so a start in the
 * same second can't be placed. A caller must choose the safe side for `unknown`.
 */
export function startedAfter(startedAt: number, time: number): 'yes' | 'no' | 'unknown' {
  if (startedAt > time) return 'yes';
  return startedAt < Math.floor(time / 1_000) * 1_000 ? 'no' : 'unknown';
}
