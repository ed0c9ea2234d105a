/** The time that the bot and the mocks share. It runs fast, and stands still while the process has no CPU. */

import type { Clock } from '../../../../src/core/clock.ts';
import { fastClock } from '../../../support/fast-clock.ts';

const speed = 20;
const fast = fastClock(speed);
const epoch = Date.now() - fast.monotonic();

/** Polls would cost most of a run's CPU time, so the bot's short pauses are three times as long. */
const stretch = (milliseconds: number): number => (milliseconds <= 10_000 ? milliseconds * 3 : milliseconds);

export const clock: Clock = {
  ...fast,
  sleep: (milliseconds, signal) => fast.sleep(stretch(milliseconds), signal),
  now: () => epoch + fast.monotonic(),
  startTimer: (milliseconds, expire) => fast.startTimer(milliseconds / speed, expire),
};

export function passSeconds(seconds: number): Promise<void> {
  return fast.sleep(seconds * 1000);
}

/** Returns the first result that isn't undefined or false, or undefined once the time is up. */
export async function within<T>(seconds: number, look: () => T | undefined | false): Promise<T | undefined> {
  for (const end = clock.now() + seconds * 1000; clock.now() < end; await passSeconds(0.4)) {
    const found = look();
    if (found !== undefined && found !== false) return found;
  }
  return undefined;
}
