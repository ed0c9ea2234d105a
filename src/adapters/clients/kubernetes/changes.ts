/** Lets a caller wait for the next change to one cached object. */

import { type Clock, finishedReason } from '../../../core/clock.ts';
import { isKnownError } from '../../../core/errors.ts';
import type { ObjectName } from '../../../core/names/names.ts';
import type { ResourceKind } from './resources.ts';

/** Notifies the listeners of an object when the cache receives a change to it. */
export class Changes {
  readonly #listeners = new Map<string, Set<() => void>>();

  /** Calls the listener after each change, until the returned function is called. */
  listen(kind: ResourceKind, name: ObjectName, listener: () => void): () => void {
    const key = keyOf(kind, name);
    const set = this.#listeners.get(key) ?? new Set();
    this.#listeners.set(key, set.add(listener));
    return () => {
      set.delete(listener);
      if (set.size === 0) this.#listeners.delete(key);
    };
  }

  /** The number of objects that have a listener. */
  get watched(): number {
    return this.#listeners.size;
  }

  publish(kind: ResourceKind, name: { readonly namespace: string; readonly name: string }): void {
    for (const listener of this.#listeners.get(keyOf(kind, name)) ?? []) listener();
  }
}

function keyOf(
  kind: ResourceKind,
  { namespace, name }: { readonly namespace: string; readonly name: string },
) {
  return `${kind}/${namespace}/${name}`;
}

/** Waits for changes of one object. A change between two waits is not lost. */
export class ChangeWaiter {
  readonly #clock: Clock;
  readonly #unlisten: () => void;
  #changed = false;
  #wake: (() => void) | undefined;

  constructor(changes: Changes, kind: ResourceKind, name: ObjectName, clock: Clock) {
    this.#clock = clock;
    this.#unlisten = changes.listen(kind, name, () => {
      this.#changed = true;
      this.#wake?.();
    });
  }

  /** Resolves at the next change, after this many milliseconds, or on abort. Never rejects. */
  async next(milliseconds: number, signal: AbortSignal): Promise<void> {
    if (!this.#changed && !signal.aborted) {
      const early = new AbortController();
      this.#wake = () => early.abort(finishedReason);
      await this.#clock
        .sleep(Math.max(0, milliseconds), AbortSignal.any([signal, early.signal]))
        .catch(() => undefined);
      this.#wake = undefined;
    }
    this.#changed = false;
  }

  close(): void {
    this.#unlisten();
  }
}

/**
 * Handles an error from reading an object while waiting for it to change. Returns 'gone' if the object no longer
 * exists. Returns undefined for any other known error, so that a brief outage of the API server doesn't end the wait.
 */
export function ignoreUnreachable(error: unknown): 'gone' | undefined {
  if (isKnownError(error, 'kubernetes-missing')) return 'gone';
  if (isKnownError(error)) return undefined;
  throw error;
}
