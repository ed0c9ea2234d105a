import type { Clock } from '../../src/core/clock.ts';

/** Milliseconds of the machine between two looks at who is to wake up. */
const tick = 5;

interface Sleeper {
  readonly due: number;
  readonly wake: () => void;
}

const sleepers = new Set<Sleeper>();
let ticks = 0;

setInterval(() => {
  ticks += 1;
  for (const sleeper of sleepers) {
    if (sleeper.due > ticks) continue;
    sleepers.delete(sleeper);
    sleeper.wake();
  }
}, tick).unref();

/**
 * A clock on which so many seconds go by in each: nobody wants to see the pauses between two tries. It goes by the turns of
 * the event loop: a process that gets no processor for a while has not missed a deadline by that.
 */
export function hastyClock(times: number): Clock {
  return {
    now: () => Date.now(),
    monotonic: () => ticks * tick * times,
    sleep(milliseconds, signal) {
      return new Promise((resolve, reject) => {
        if (signal?.aborted === true) {
          reject(signal.reason as Error);
          return;
        }
        const stop = (): void => {
          sleepers.delete(sleeper);
          reject(signal?.reason as Error);
        };
        const wake = (): void => {
          signal?.removeEventListener('abort', stop);
          resolve();
        };
        const sleeper = { due: ticks + Math.ceil(milliseconds / times / tick), wake };
        sleepers.add(sleeper);
        signal?.addEventListener('abort', stop, { once: true });
      });
    },
  };
}
