/** Judges what adds up over the year: the messages of each month, and the size of records, metadata and memory. */

import { setTimeout as realPause } from 'node:timers/promises';
import { isInChannel, type Message } from './channel.ts';
import type { Homelab } from './homelab.ts';
import type { Violation } from './judge.ts';

export type Sizes = Awaited<ReturnType<typeof measure>>;

/** In bytes, except for the number of Leases. */
export async function measure({ leases, vault }: Homelab) {
  // Abort signals are released by finalizers, which run between two collections.
  for (let round = 0; round < 2; round += 1) {
    globalThis.gc!();
    await realPause(20);
  }
  const metadata = [...vault.secrets.values()].map(({ custom }) => JSON.stringify(custom).length);
  return {
    leases: leases.stored.size,
    records: JSON.stringify([...leases.stored.values()]).length,
    largestMetadata: Math.max(...metadata),
    heap: process.memoryUsage().heapUsed,
  };
}

const weeksInQuarter = 13;
const allowedGrowth = 1.1;

/** Compares the end of the run with the peak until a quarter before it. A shorter run than a year is still filling up. */
export function findGrowth(weekly: readonly Sizes[]): Violation[] {
  if (weekly.length < 4 * weeksInQuarter) return [];
  return Object.entries(weekly.at(-1)!).flatMap(([name, last]) => {
    const peak = Math.max(...weekly.slice(0, -weeksInQuarter).map((each) => each[name]));
    return last > peak * allowedGrowth ? { rule: 5, about: `${name} grew from ${peak} to ${last}` } : [];
  });
}

export const monthOf = (time: number) => new Date(time).toISOString().slice(0, 7);

export function countByMonth(messages: readonly Message[]): ReadonlyMap<string, number> {
  const months = Map.groupBy(messages.filter(isInChannel), ({ at }) => monthOf(at));
  return new Map([...months].map(([month, all]) => [month, all.length]));
}

const maxQuietMessages = 6;

/** A real problem is an outage, a freeze, a crashing app or a token that is about to expire. */
export function findNoisyMonths(messages: readonly Message[], troubled: ReadonlySet<string>): Violation[] {
  return [...countByMonth(messages)]
    .filter(([month, count]) => count > maxQuietMessages && !troubled.has(month))
    .map(([month, count]) => ({ rule: 6, about: `${month} has ${count} messages, and no real problem` }));
}
