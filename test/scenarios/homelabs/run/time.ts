/** The time that the bot and the mocks share. It runs fast, and stands still while the process has no CPU. */

import type { Clock } from '../../../../src/core/clock.ts';
import { fastClock } from '../../../support/fast-clock.ts';

let speed = 20;
let fast = fastClock(speed);
let epoch = Date.now() - fast.monotonic();

/** On a busy machine, a request lasts a few ticks at any speed. The time jumps, so no world may be running. */
export function setSpeed(times: number): void {
  [speed, fast] = [times, fastClock(times)];
  epoch = Date.now() - fast.monotonic();
}

/** Polls would cost most of a run's CPU time, so the bot's short pauses are three times as long. */
const stretch = (milliseconds: number): number => (milliseconds <= 10_000 ? milliseconds * 3 : milliseconds);

export const clock: Clock = {
  monotonic: () => fast.monotonic(),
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
