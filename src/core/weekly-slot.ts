/** Calculates the weekly time slot for the reminder of overdue rotations. */

import { dayMs, localTime } from './time.ts';

/** A weekday and an hour, in local time. */
export interface WeeklySchedule {
  readonly day: Weekday;
  readonly hour: number;
  /** An IANA time zone, such as `Europe/Berlin`. */
  readonly zone: string;
}

export type Weekday = (typeof weekdays)[number];

export const weekdays = [
  'monday',
  'tuesday',
  'wednesday',
  'thursday',
  'friday',
  'saturday',
  'sunday',
] as const;

/**
 * Returns the local date of the most recent slot, such as 2026-11-23. It stays the same until the next slot, even
 * across a daylight saving change.
 */
export function weeklySlot(now: number, { day, hour, zone }: WeeklySchedule): string {
  const { date, hour: localHour } = localTime(now, zone);
  const today = Date.parse(date);
  // 1970-01-01 was a Thursday.
  const weekday = (Math.floor(today / dayMs) + 3) % 7;
  const since = (weekday - weekdays.indexOf(day) + 7) % 7;
  const days = since === 0 && localHour < hour ? 7 : since;
  return new Date(today - days * dayMs).toISOString().slice(0, 10);
}
