/** Parses and formats times and durations. */

import { rememberLast } from './remember-last.ts';
import { count } from './text.ts';

export const dayMs = 24 * 60 * 60_000;

const usualSkewMs = 5_000;

/** Formats a duration for display: `94 ms`, `1.9 s`, `3 min 12 s`. */
export function describeDuration(milliseconds: number): string {
  // Timestamps from other programs may be invalid, or come from a clock that is ahead of ours.
  if (!Number.isFinite(milliseconds) || milliseconds < -usualSkewMs) return 'an unknown time';
  // Each limit is where rounding would reach the next unit: never `1000 ms` or `100.0 s`.
  if (milliseconds < 999.5) return `${Math.max(0, Math.round(milliseconds))} ms`;
  if (milliseconds < 99_950) return `${(milliseconds / 1000).toFixed(1)} s`;
  const seconds = Math.round(milliseconds / 1000);
  if (seconds < 3600) return inTwoUnits(seconds, 'min', 's');
  const minutes = Math.round(seconds / 60);
  if (minutes < 48 * 60) return inTwoUnits(minutes, 'h', 'min');
  return `${Math.round(minutes / (24 * 60))} days`;
}

function inTwoUnits(amount: number, large: string, small: string): string {
  const whole = `${Math.floor(amount / 60)} ${large}`;
  return amount % 60 === 0 ? whole : `${whole} ${amount % 60} ${small}`;
}

const unitMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
};

/**
 * Parses a Go duration (`1h30m`, `-1.5s`, `0`) into milliseconds, or returns NaN if it is invalid.
 * Threat: anyone who can write an ExternalSecret chooses this text. Parsing takes linear time, because a number can
 * only end where a unit begins.
 */
export const parseDuration: (text: string) => number = rememberLast((text) => {
  const [, sign, amount = ''] = /^([+-]?)(.*)$/.exec(text.trim()) ?? [];
  if (amount === '0') return 0;
  if (!/^(?:(?:\d+(?:\.\d*)?|\.\d+)(?:ns|us|µs|μs|ms|s|m|h))+$/.test(amount)) return Number.NaN;
  const sum = [...amount.matchAll(/([\d.]+)([^\d.]+)/g)].reduce(
    (total, [, many = '', unit = '']) => total + Number(many) * (unitMs[unit] ?? 0),
    0,
  );
  return sign === '-' ? -sum : sum;
});

/** Shortens a Go duration: `1h0m0s` becomes `1h`. */
export function shortDuration(text: string): string {
  return text.replace(/(?<=[hm])0s$/, '').replace(/(?<=h)0m$/, '');
}

/**
 * Formats an age, with less precision the older it is. This saves edits, because the bot has to edit a posted message
 * whenever the age in it changes.
 */
export function describeAge(milliseconds: number): string {
  const minutes = Math.max(0, Math.floor(milliseconds / 60_000));
  if (minutes < 1) return 'less than a minute';
  if (minutes < 60) return `${minutes} min`;
  if (minutes < 24 * 60) return `${Math.floor(minutes / 60)} h ${Math.floor((minutes % 60) / 10) * 10} min`;
  return count(Math.floor(minutes / (24 * 60)), 'day');
}

/** Rewrites the ISO 8601 times in a text as `2027-03-01 10:00 UTC`, for a place that can't show the reader's local time. */
export function withReadableTimes(text: string): string {
  return text.replace(/\b(\d{4}-\d\d-\d\d)T(\d\d:\d\d)(?::\d\d(?:\.\d{1,9})?)?Z/g, '$1 $2 UTC');
}

/** Counts whole days. A time in the future, from a clock that is ahead, gives 0. */
export function daysSince(time: string, now: number): number {
  return Math.max(0, Math.floor((now - Date.parse(time)) / dayMs));
}

/** A daily window in local time. It spans midnight if `from` is later than `to`. */
export interface DailyHours {
  /** The first hour of the window, from 0 to 23. */
  readonly from: number;
  /** The hour at which the window ends (exclusive), up to 24. */
  readonly to: number;
  /** An IANA time zone: `Europe/Berlin`. */
  readonly zone: string;
}

export function isWithin(now: number, { from, to, zone }: DailyHours): boolean {
  const { hour } = localTime(now, zone);
  return from < to ? hour >= from && hour < to : hour >= from || hour < to;
}

/** Returns the date (`2026-11-23`) and the hour (0 to 23) in a time zone. */
export function localTime(now: number, zone: string): { readonly date: string; readonly hour: number } {
  const parts = new Intl.DateTimeFormat('en-GB', {
    timeZone: zone,
    hourCycle: 'h23',
    year: 'numeric',
    month: '2-digit',
    day: '2-digit',
    hour: '2-digit',
  }).formatToParts(now);
  const of = (type: Intl.DateTimeFormatPartTypes): string =>
    parts.find((part) => part.type === type)?.value ?? '';
  return { date: `${of('year')}-${of('month')}-${of('day')}`, hour: Number(of('hour')) };
}

export function isTimeZone(zone: string): boolean {
  try {
    return new Intl.DateTimeFormat('en-GB', { timeZone: zone }).resolvedOptions().timeZone !== '';
  } catch {
    return false;
  }
}
