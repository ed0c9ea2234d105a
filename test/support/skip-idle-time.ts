/** Simulated time for a whole process with real sockets: whenever nothing can run, the clock jumps to the next timer. */

import { performance as realPerformance } from 'node:perf_hooks';
import { setImmediate as nextTurn, setTimeout as realPause } from 'node:timers/promises';
import undiciTimers from 'undici/lib/util/timers.js';
import { vi } from 'vitest';
import { replaceTimer } from '../../src/core/async/timer.ts';
import { simulateDeadlines } from './fast-clock.ts';

/** Work that another thread or process will finish. */
function countOutsideWork(): number {
  return process.getActiveResourcesInfo().filter((name) => /Req|Connect|Process/.test(name)).length;
}

/**
 * Replaces the timers, `Date` and `performance` until the returned function is called, so no other test may run
 * concurrently. The source must use `systemClock`.
 */
export function skipIdleTime(): () => Promise<void> {
  const leftOver = countOutsideWork();
  const stop = new AbortController();
  // undici keeps one timer for the whole process, which must not outlive its clock.
  undiciTimers.reset();
  replaceTimer(undefined);
  vi.useFakeTimers({
    toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date', 'performance'],
  });
  const running = (async () => {
    while (!stop.signal.aborted) {
      // Loopback delivers at once, so no data is under way after two turns without an event.
      const { events } = realPerformance.nodeTiming.uvMetricsInfo;
      await nextTurn();
      await nextTurn();
      if (countOutsideWork() > leftOver) await realPause(1);
      else if (realPerformance.nodeTiming.uvMetricsInfo.events === events) vi.advanceTimersToNextTimer();
    }
  })();
  return async () => {
    stop.abort();
    await running;
    undiciTimers.reset();
    vi.useRealTimers();
    simulateDeadlines();
  };
}
