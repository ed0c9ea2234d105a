/** Simulates the life of one container: its start, its readiness, its crashes and the back-off between them. */

import { type JsonObject, textAt } from '../api/kube-object.ts';
import { type Interruption, interruptions, type Values } from './behavior.ts';
import { type SecretValues, valuesByKey } from './secret-values.ts';

/** A sidecar is an init container with `restartPolicy: Always`. */
export type Role = 'init' | 'sidecar' | 'app';

/** Everything outside a container that decides its next state. */
export interface Surroundings {
  /** The cluster's time, for the status. */
  readonly timestamp: string;
  /** Monotonic time, for delays. Tests can freeze the cluster's clock. */
  readonly elapsedMs: number;
  /** The time from the container's start until its readiness probe passes. */
  readonly probeMs: number;
  readonly backoffMs: number;
  readonly isStuck: boolean;
  readonly isImageMissing: boolean;
  readonly exitsOnce: Interruption | undefined;
  /** How long the container needs for its work: `Infinity` unless it belongs to a Job. */
  readonly workMs: number;
  readSecrets(): SecretValues;
  /** How long the container runs with these values: `Infinity` unless it crashes. */
  lifetimeMs(values: Values): number;
}

type State =
  | { readonly waiting: { readonly reason: string; readonly message?: string } }
  | { readonly running: { readonly startedAt: string } }
  | { readonly terminated: JsonObject };

interface Exit {
  readonly exitCode: number;
  readonly reason: string;
}

const completion: Exit = { exitCode: 0, reason: 'Completed' };
const crash: Exit = { exitCode: 1, reason: 'Error' };

/** A real kubelet doubles the delay up to five minutes. This limit lets an app recover quickly. */
const maxBackoffFactor = 4;

export class Container {
  readonly spec: JsonObject;
  readonly role: Role;
  /** What the container read at its latest start. */
  secrets: SecretValues = { variables: [], mounts: [] };
  isReady = false;
  /** Whether a fault keeps the container from becoming ready. */
  isHeldUp = false;
  #state: State;
  #lastState: State | undefined;
  #starts = 0;
  #isDone = false;
  /** When the container started, or crashed if it isn't running. */
  #sinceMs = 0;

  constructor(spec: JsonObject, role: Role, waitingReason: string) {
    this.spec = spec;
    this.role = role;
    this.#state = { waiting: { reason: waitingReason } };
  }

  get values(): Values {
    return valuesByKey(this.secrets);
  }

  /** Whether the container has done the work of its Job. */
  get isDone(): boolean {
    return this.#isDone;
  }

  get hasStarted(): boolean {
    return this.#starts > 0;
  }

  get isRunning(): boolean {
    return 'running' in this.#state;
  }

  get hasProbe(): boolean {
    return this.role !== 'init' && this.spec['readinessProbe'] !== undefined;
  }

  /** Whether the containers that follow this one may start. */
  get letsNextStart(): boolean {
    return this.role === 'init' ? this.isReady : this.role === 'app' || this.hasStarted;
  }

  get status(): JsonObject {
    return {
      name: this.spec['name'] ?? '',
      image: this.spec['image'] ?? '',
      imageID: '',
      ready: this.isReady,
      started: this.isRunning,
      restartCount: Math.max(0, this.#starts - 1),
      state: this.#state,
      lastState: this.#lastState ?? {},
    };
  }

  /** Puts the container in the state of a healthy pod, as seed data needs. */
  startHealthy(timestamp: string, elapsedMs: number, secrets: SecretValues): void {
    this.#run(timestamp, elapsedMs, secrets);
    if (this.role === 'init') this.#exit(timestamp, completion);
    this.isReady = true;
  }

  /** Makes at most one transition. Returns the milliseconds until the next one, or `Infinity` if none is due. */
  advance(around: Surroundings): number {
    if (this.isRunning) return this.#keepRunning(around);
    if (this.#isDone || (this.role === 'init' && this.isReady)) return Number.POSITIVE_INFINITY;
    if (!this.hasStarted) return this.#start(around);
    // A crashed container is first reported as terminated. Its first restart has no back-off.
    const noticeMs = around.backoffMs / 10;
    const backoffMs =
      this.#starts === 1 ? 0 : around.backoffMs * Math.min(2 ** (this.#starts - 2), maxBackoffFactor);
    const downMs = around.elapsedMs - this.#sinceMs;
    if (downMs < noticeMs) return noticeMs - downMs;
    if ('terminated' in this.#state) this.#lastState = this.#state;
    if (downMs >= noticeMs + backoffMs) return this.#start(around);
    this.#state = { waiting: { reason: 'CrashLoopBackOff' } };
    return noticeMs + backoffMs - downMs;
  }

  #start(around: Surroundings): number {
    const secrets = around.readSecrets();
    const waitingReason = secrets.configError && 'CreateContainerConfigError';
    // A running container without a probe is always ready, so it can only hang before it starts.
    const hangs = around.isStuck && this.role === 'app' && !this.hasProbe;
    const reason = around.isImageMissing
      ? 'ImagePullBackOff'
      : (waitingReason ?? (hangs ? 'ContainerCreating' : undefined));
    this.isHeldUp = reason !== undefined || this.hasStarted;
    if (reason !== undefined) {
      this.#state = waitingFor(reason, secrets.configError);
      return Number.POSITIVE_INFINITY;
    }
    this.#run(around.timestamp, around.elapsedMs, secrets);
    this.isReady = this.role !== 'init' && !this.hasProbe;
    return 0;
  }

  #keepRunning(around: Surroundings): number {
    const ageMs = around.elapsedMs - this.#sinceMs;
    const { lifetimeMs, exit } = this.#nextExit(around);
    if (ageMs >= lifetimeMs) {
      this.#exit(around.timestamp, exit);
      this.#sinceMs = around.elapsedMs;
      this.#isDone = this.role === 'app' && exit === completion;
      this.isHeldUp = !this.#isDone;
      return 0;
    }
    if (this.role === 'init') {
      if (lifetimeMs === Number.POSITIVE_INFINITY) this.#exit(around.timestamp, completion);
      return lifetimeMs - ageMs;
    }
    if (!this.isReady && ageMs < around.probeMs) return Math.min(around.probeMs, lifetimeMs) - ageMs;
    this.isReady ||= !around.isStuck;
    this.isHeldUp = !this.isReady;
    return lifetimeMs - ageMs;
  }

  #nextExit(around: Surroundings): { readonly lifetimeMs: number; readonly exit: Exit } {
    const lifetimeMs = around.lifetimeMs(this.values);
    if (this.role === 'app' && around.workMs < lifetimeMs)
      return { lifetimeMs: around.workMs, exit: completion };
    const once = this.#starts === 1 ? around.exitsOnce : undefined;
    return once !== undefined && once.afterMs < lifetimeMs
      ? { lifetimeMs: once.afterMs, exit: interruptions[once.cause] }
      : { lifetimeMs, exit: crash };
  }

  #run(startedAt: string, elapsedMs: number, secrets: SecretValues): void {
    this.#state = { running: { startedAt } };
    this.#sinceMs = elapsedMs;
    this.#starts += 1;
    this.secrets = secrets;
  }

  #exit(finishedAt: string, { exitCode, reason }: Exit): void {
    const startedAt = textAt(this.#state, 'running', 'startedAt') ?? finishedAt;
    this.#state = { terminated: { exitCode, reason, startedAt, finishedAt } };
    this.isReady = this.role === 'init' && exitCode === 0;
    this.isHeldUp = false;
  }
}

function waitingFor(
  reason: string,
  message: string | undefined,
): { waiting: { reason: string; message?: string } } {
  return { waiting: { reason, ...(reason === 'CreateContainerConfigError' && message && { message }) } };
}
