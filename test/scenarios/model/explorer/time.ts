/** Simulated time. It replaces the timers of the whole process, and passes only when nothing else can run. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Clock, systemClock } from '../../../../src/core/clock.ts';

interface Timer {
  readonly due: number;
  readonly run: () => void;
  unref(): Timer;
}

/** In the order in which they are due. */
let timers: Timer[] = [];
let now = 0;

/** Shorter pauses are rounded up, because every poll takes real time. */
const shortestSleepMs = 1000;

export const clock: Clock = {
  now: () => now,
  monotonic: () => now,
  sleep: (milliseconds, signal) => systemClock.sleep(Math.max(milliseconds, shortestSleepMs), signal),
};

export function after(milliseconds: number, run: () => void): Timer {
  const timer: Timer = { due: now + Math.ceil(milliseconds), run, unref: () => timer };
  timers.splice(timers.findLastIndex(({ due }) => due <= timer.due) + 1, 0, timer);
  return timer;
}

export function simulateTime(): void {
  Date.now = () => now;
  AbortSignal.timeout = (milliseconds) => {
    const controller = new AbortController();
    after(milliseconds, () => controller.abort(new DOMException('timed out', 'TimeoutError')));
    return controller.signal;
  };
  Object.assign(globalThis, {
    setTimeout: (run: () => void, milliseconds = 0) => after(milliseconds, run),
    // The bot uses it only to draw progress, which takes real time and is never judged.
    setImmediate: () => undefined,
    clearTimeout(timer: Timer) {
      const index = timers.indexOf(timer);
      if (index >= 0) timers.splice(index, 1);
    },
  });
}

/** Also drops every timer. */
export function setTime(time: number): void {
  [now, timers] = [time, []];
}

/** Moves the clock without running a timer. Each periodic task then runs once, however many turns it has missed. */
export function skipTo(time: number): void {
  now = Math.max(now, time);
}

/** Runs the timers in order. Returns false if the condition doesn't hold within `milliseconds`. */
export async function passTime(milliseconds: number, isDone = () => false): Promise<boolean> {
  const end = now + milliseconds;
  for (await nextTurn(); !isDone(); await nextTurn()) {
    const [timer] = timers;
    if (timer === undefined || timer.due > end) {
      now = end;
      return false;
    }
    timers.shift();
    now = Math.max(now, timer.due);
    timer.run();
  }
  return true;
}
