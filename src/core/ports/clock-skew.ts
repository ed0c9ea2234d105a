/** Compares a server's clock with the local one. */

import { describeDuration } from '../time.ts';
import type { Finding, Findings } from './doctor.ts';

/** A server's time, with our own time before the request and after the response, in milliseconds since 1970. */
export interface ClockReading {
  /** Precise only to the second, as servers send it. */
  readonly server: number;
  readonly before: number;
  readonly after: number;
}

const warningSkewMs = 5_000;

const errorSkewMs = 60_000;

/**
 * Returns how far the server's clock is ahead of ours, in milliseconds, or a negative number if it is behind. A
 * reading is imprecise, so this is the smallest difference that explains it: 0 if the clocks may agree.
 */
export function clockSkew({ server: theirs, before, after }: ClockReading): number {
  if (theirs > after) return theirs - after;
  const latest = theirs + 999;
  return latest < before ? latest - before : 0;
}

/**
 * Reports clock skew. With a minute's difference, tokens and certificates are rejected. Smaller differences make the
 * times in messages misleading.
 */
export function checkClock(findings: Findings, whose: string, reading: ClockReading): Finding {
  const skew = clockSkew(reading);
  const way = `${describeDuration(Math.abs(skew))} ${skew > 0 ? 'ahead of' : 'behind'}`;
  const evidence = `server time ${new Date(reading.server).toISOString()}, local time ${new Date(reading.after).toISOString()}`;
  const fix = 'Synchronise both clocks with NTP. Check each with chronyc tracking or timedatectl.';
  if (Math.abs(skew) > errorSkewMs)
    return findings.error(`the clock on ${whose} is ${way} the bot’s clock`, evidence, fix);
  if (Math.abs(skew) > warningSkewMs)
    return findings.warning(`the clock on ${whose} is ${way} the bot’s clock`, evidence, fix);
  return findings.ok(`the clock on ${whose} is in sync with the bot’s clock`, evidence);
}
