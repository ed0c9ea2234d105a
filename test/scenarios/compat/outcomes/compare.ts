/* Decides whether a command line still does what it did in a release. */
import { isDeepStrictEqual } from 'node:util';
import type { OutcomeSample, Samples } from '../support/releases.ts';
import type { IntendedBreak } from './intended-breaks.ts';

export interface BrokenLine {
  readonly line: string;
  readonly before: OutcomeSample | undefined;
  readonly now: OutcomeSample | undefined;
}

/** A line that succeeded must do exactly the same. One that was only partly done must still write what it wrote. */
function isKept(before: OutcomeSample, now: OutcomeSample): boolean {
  if (before.exitCode === 0) return isDeepStrictEqual(now, before);
  return before.writes.every((write) => now.writes.includes(write));
}

/** A listed break excuses only the result that it states, and fails once that no longer differs from the release's. */
function isAsIntended(before: OutcomeSample, now: OutcomeSample, intended: IntendedBreak): boolean {
  return isDeepStrictEqual({ ...now, gain: intended.gain }, intended) && !isDeepStrictEqual(now, before);
}

export function brokenLines(
  frozen: Samples['outcomes'],
  current: Samples['outcomes'],
  breaks: Readonly<Record<string, IntendedBreak>>,
): readonly BrokenLine[] {
  return Object.keys({ ...frozen, ...breaks })
    .map((line) => ({ line, before: frozen[line], now: current[line] }))
    .filter(({ line, before, now }) => {
      if (before === undefined || now === undefined) return true;
      const intended = breaks[line];
      return intended === undefined ? !isKept(before, now) : !isAsIntended(before, now, intended);
    });
}
