/** Waits for conditions, with deadlines in simulated time. */

import { fastClock } from './fast-clock.ts';

const clock = fastClock(1);

/** A real timer, because the simulated clock doesn't keep a script alive. */
function pause(milliseconds: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, milliseconds));
}

/** Waits until a condition holds. On timeout, throws an error that names the condition. */
export async function until(what: string, holds: () => boolean, withinMs = 45_000): Promise<void> {
  const end = clock.monotonic() + withinMs;
  while (!holds()) {
    if (clock.monotonic() > end) throw new Error(`waited ${withinMs} ms in vain until ${what}`);
    await pause(5);
  }
}

/** Like `until`, for a condition that may be asynchronous. */
export async function waitFor(
  holds: () => boolean | Promise<boolean>,
  what: string,
  withinMs: number,
  intervalMs = 20,
): Promise<void> {
  const end = clock.monotonic() + withinMs;
  while (!(await holds())) {
    if (clock.monotonic() > end) throw new Error(`waited ${withinMs} ms for ${what}`);
    await pause(intervalMs);
  }
}

/** Repeats an assertion until it passes, and returns its result. On timeout, throws its last error. */
export async function untilPasses<T>(assertion: () => T | Promise<T>, withinMs = 10_000): Promise<T> {
  const end = clock.monotonic() + withinMs;
  for (;;) {
    try {
      return await assertion();
    } catch (error) {
      if (clock.monotonic() > end) throw error;
    }
    await pause(50);
  }
}
