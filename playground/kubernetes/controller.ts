/** Building blocks shared by the simulated Kubernetes controllers. */

import { type JsonObject, type KubeObject, objectsAt } from './api/kube-object.ts';
import type { ObjectApi } from './api/object-api.ts';
import type { KubernetesFaults } from './faults.ts';
import { WorkQueue } from './work-queue.ts';

/** A controller that runs until it is closed. */
export interface Controller {
  /** Whether no work is running or due within this many milliseconds. */
  idleFor(ms: number): boolean;
  close(): void;
}

/** The dependencies that all controllers share. */
export interface ControllerContext {
  readonly api: ObjectApi;
  readonly faults: KubernetesFaults;
  readonly timing: Timing;
  readonly now: () => Date;
  /** Returns a random number from 0 to 1. */
  readonly random: () => number;
}

/** Returns a controller that processes a queue. `stops` unsubscribe the listeners that fill the queue. */
export function controllerOf(queue: WorkQueue, stops: readonly (() => void)[]): Controller {
  return {
    idleFor: (ms) => queue.idle && queue.nextDue > ms,
    close() {
      for (const stop of stops) stop();
      queue.close();
    },
  };
}

/** Combines several controllers into one. */
export function combineControllers(controllers: readonly Controller[]): Controller {
  return {
    idleFor: (ms) => controllers.every((each) => each.idleFor(ms)),
    close() {
      for (const each of controllers) each.close();
    },
  };
}

/** Resolves after this many milliseconds, or immediately for 0. */
export function pause(ms: number): Promise<void> {
  return ms <= 0 ? Promise.resolve() : new Promise((resolve) => setTimeout(resolve, ms));
}

/** The simulated delays, in milliseconds. Tests can shorten them. */
export interface Timing {
  /** The time from an ExternalSecret change to its new status. A random time of up to `spreadMs` is added. */
  readonly reconcileMs: number;
  readonly spreadMs: number;
  /** The delay after the first failure. It doubles after each further failure, up to seven minutes. */
  readonly backoffMs: number;
  /** The interval between checks of a store that hasn't changed. */
  readonly storeRetryMs: number;
  /** The time from a pod template change until the last pod is ready. */
  readonly rolloutMs: number;
  /** The first back-off of a crashing container. */
  readonly crashBackoffMs: number;
  /** The time from a Secret change until Reloader updates the workload. */
  readonly reloaderMs: number;
  /** The time until a stuck Deployment reports ProgressDeadlineExceeded, or a stuck Job fails. */
  readonly progressDeadlineMs: number;
  /** The interval between watch bookmarks. */
  readonly bookmarkMs: number;
}

/** The delays of a small, quiet cluster. */
export const defaultTiming: Timing = {
  reconcileMs: 80,
  spreadMs: 30,
  backoffMs: 1_000,
  storeRetryMs: 300_000,
  rolloutMs: 900,
  crashBackoffMs: 500,
  reloaderMs: 200,
  progressDeadlineMs: 6_000,
  bookmarkMs: 60_000,
};

export interface Ready {
  readonly status: 'True' | 'False';
  readonly reason: string;
  readonly message: string;
}

/** Returns an object's conditions with Ready replaced. Its lastTransitionTime only changes if its status changes. */
export function withReady(object: KubeObject, ready: Ready, now: string): readonly JsonObject[] {
  const conditions = objectsAt(object, 'status', 'conditions');
  const current = conditions.find(({ type }) => type === 'Ready');
  const same =
    current?.['status'] === ready.status &&
    current['reason'] === ready.reason &&
    current['message'] === ready.message;
  if (same) return conditions;
  const since = current?.['status'] === ready.status ? (current['lastTransitionTime'] ?? now) : now;
  const next = { type: 'Ready', ...ready, lastTransitionTime: since };
  return [...conditions.filter(({ type }) => type !== 'Ready'), next];
}
