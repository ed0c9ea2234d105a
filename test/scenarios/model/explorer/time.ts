/** Simulated time. It replaces the timers of the whole process, and passes only when nothing else can run. */

import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Clock, systemClock } from '../../../../src/core/clock.ts';

interface Timer {
  due: number;
  /** The bot pod that started it. */
  readonly pod: string | undefined;
  readonly run: () => void;
  unref(): Timer;
}

/** In the order in which they are due. */
let timers: Timer[] = [];
let now = 0;

const currentPod = new AsyncLocalStorage<string | undefined>();
let paused: { readonly pod: string; readonly until: number } | undefined;

/** Shorter pauses are rounded up, because every poll takes real time. */
const shortestSleepMs = 1000;

export const clock: Clock = {
  now: () => now,
  monotonic: () => now,
  sleep: (milliseconds, signal) => systemClock.sleep(Math.max(milliseconds, shortestSleepMs), signal),
};

export function after(milliseconds: number, run: () => void): Timer {
  const timer: Timer = {
    due: now + Math.ceil(milliseconds),
    pod: currentPod.getStore(),
    run,
    unref: () => timer,
  };
  return schedule(timer);
}

function schedule(timer: Timer): Timer {
  timers.splice(timers.findLastIndex(({ due }) => due <= timer.due) + 1, 0, timer);
  return timer;
}

/** The timers that this work starts belong to the pod. */
export const inPod = <T>(pod: string, work: () => T): T => currentPod.run(pod, work);

export const outsidePods = <T>(work: () => T): T => currentPod.run(undefined, work);

/** Holds back the pod's timers. Its clock keeps running. */
export function pause(pod: string, until: number): void {
  paused = { pod, until };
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
  [now, timers, paused] = [time, [], undefined];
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
    if (paused !== undefined && timer.pod === paused.pod && now < paused.until)
      schedule(Object.assign(timer, { due: paused.until }));
    else currentPod.run(timer.pod, timer.run);
  }
  return true;
}
