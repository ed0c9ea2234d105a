/** Tracks running work, so that a shutdown can wait for it. */

import { waitAtMost } from '../../core/async/promises.ts';
import type { Clock } from '../../core/clock.ts';

export interface WorkTracker {
  track(work: Promise<void>): Promise<void>;
  /** Returns whether all work finished in time. */
  waitUntilIdle(timeoutMs: number): Promise<boolean>;
}

/** Tracks running work, so that a shutdown can wait for it. */
export function createWorkTracker(clock: Clock): WorkTracker {
  const running = new Set<Promise<void>>();
  return {
    async track(work) {
      running.add(work);
      try {
        await work;
      } finally {
        running.delete(work);
      }
    },
    async waitUntilIdle(timeoutMs) {
      const all = async (): Promise<true> => {
        while (running.size > 0) await Promise.allSettled(running);
        return true;
      };
      return (await waitAtMost(clock, timeoutMs, all())) ?? false;
    },
  };
}
