/** Describes how the app in a workload's simulated pods misbehaves. */

/** The values that a container read when it started, by the key in their Secret. */
export type Values = Readonly<Record<string, string>>;

/** How a container ends for a reason that has nothing to do with its values, as the kubelet reports it. */
export const interruptions = {
  'out of memory': { exitCode: 137, reason: 'OOMKilled' },
  stopped: { exitCode: 0, reason: 'Completed' },
  'node reboot': { exitCode: 255, reason: 'Unknown' },
} as const;

export interface Interruption {
  readonly cause: keyof typeof interruptions;
  readonly afterMs: number;
}

/** An app without any of these fields starts, becomes ready and keeps running. */
export interface AppBehavior {
  /**
   * When the container exits with code 1. `on new value` means that it read a value which none of the workload's
   * containers had when this behavior was set. The app recovers at its next start after the cause is gone.
   */
  readonly crashes?: 'always' | 'on new value' | ((values: Values) => boolean);
  /** How long the container runs before it crashes. Default: 0. */
  readonly crashAfterMs?: number;
  /** Ends the container's first run in each pod, whatever values it read. */
  readonly exitsOnce?: Interruption;
  /** The container that crashes or exits, which can be an init container or a sidecar. Default: the first regular one. */
  readonly container?: string;
  /** Why new pods don't start. */
  readonly cannotStart?: 'ImagePullBackOff' | 'Unschedulable';
  /** How long a new pod pulls its image. With `Infinity`, it pulls until the behavior is replaced. Default: 0. */
  readonly pullMs?: number;
  /** How long the containers of a Job's pod run before they succeed. Default: the timing's `rolloutMs`. */
  readonly jobMs?: number;
  /** How long a deleted pod keeps running. With `Infinity`, it runs until the behavior is replaced. Default: 0. */
  readonly terminationMs?: number;
  /** Whether a change to the pod template's annotations is undone before a new pod is ready, like a self-heal. */
  readonly revertsRestarts?: boolean;
}
