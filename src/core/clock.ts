/** The source of time, which is injected so that tests can control it. */

import type { StartTimer } from './async/timer.ts';

export interface Clock {
  /** Milliseconds since 1970, for display and storage. This clock can jump. */
  now(): number;
  /** Milliseconds on a clock that never jumps, for durations and leases. */
  monotonic(): number;
  /** Resolves after this many milliseconds, or rejects with the signal's reason. */
  sleep(milliseconds: number, signal?: AbortSignal): Promise<void>;
  /** Replaces the usual timer for an operation's steps, so that a fast clock can shorten their long waits. */
  readonly startTimer?: StartTimer | undefined;
}

/** The abort reason for a wait that is no longer needed. It is shared, because a new one would capture a stack trace. */
export const finishedReason: DOMException = new DOMException('it is over', 'AbortError');

/** The machine's clock. */
export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  sleep(milliseconds, signal) {
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) {
        reject(signal.reason as Error);
        return;
      }
      const stop = (): void => {
        clearTimeout(timer);
        reject(signal?.reason as Error);
      };
      const timer = setTimeout(() => {
        signal?.removeEventListener('abort', stop);
        resolve();
      }, milliseconds);
      signal?.addEventListener('abort', stop, { once: true });
    });
  },
};
