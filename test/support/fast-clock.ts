/** Simulated time. It counts timer ticks instead of elapsed time, so a process that is starved of CPU misses no deadline. */

import { replaceTimer, type StartTimer } from '../../src/core/async/timer.ts';
import type { Clock } from '../../src/core/clock.ts';

/** Real milliseconds between ticks, on an idle machine. */
const tick = 5;

/** By the tick at which they are due. */
const timers = new Map<number, Set<() => void>>();
let ticks = 0;

setInterval(() => {
  ticks += 1;
  for (const expire of timers.get(ticks) ?? []) expire();
  timers.delete(ticks);
}, tick).unref();

function startTimer(milliseconds: number, expire: () => void): () => void {
  const due = ticks + (milliseconds > 0 ? Math.ceil(milliseconds / tick) : 1);
  const together = timers.get(due) ?? new Set();
  timers.set(due, together.add(expire));
  return () => void together.delete(expire);
}

/**
 * Puts the source's deadlines on simulated time, for the whole process. Importing this file must not do that, because
 * the benchmarks, the explorer and the tests on real servers import it too.
 */
export function simulateDeadlines(): void {
  replaceTimer(startTimer);
}

/** Like `AbortSignal.timeout`, in simulated time. */
export function timeoutSignal(
  milliseconds: number,
  reason: Error = new DOMException('The operation was aborted due to timeout', 'TimeoutError'),
): AbortSignal {
  const controller = new AbortController();
  startTimer(milliseconds, () => controller.abort(reason));
  return controller.signal;
}

/**
 * Returns a clock that runs `times` as fast as real time, to shorten the pauses between retries. `startTimer` keeps the
 * normal speed, because its deadlines wait for the mock servers.
 */
export function fastClock(times: number): Clock & { readonly startTimer: StartTimer } {
  return {
    now: () => Date.now(),
    monotonic: () => ticks * tick * times,
    startTimer,
    sleep(milliseconds, signal) {
      return new Promise((resolve, reject) => {
        if (signal?.aborted === true) {
          reject(signal.reason as Error);
          return;
        }
        const stop = (): void => {
          cancel();
          reject(signal?.reason as Error);
        };
        const cancel = startTimer(milliseconds / times, () => {
          signal?.removeEventListener('abort', stop);
          resolve();
        });
        signal?.addEventListener('abort', stop, { once: true });
      });
    },
  };
}
