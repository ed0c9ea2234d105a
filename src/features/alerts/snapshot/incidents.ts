/** The state machine for incidents about missing Vault snapshots. */

import { z } from 'zod';
import type { SnapshotStatus } from '../../../core/ports/snapshots.ts';
import {
  addEntry,
  addRateLimitedEntry,
  type Entry,
  incidentFields,
  isoTime,
  newIncident,
  timestamp,
  updateIncident,
} from '../../../workflows/health/incident.ts';

export interface SnapshotRules {
  /** The maximum age of the last good snapshot. */
  readonly maxAgeMs: number;
  /**
   * How long a problem must last before it is reported. Manifests are applied one at a time, so the CronJob may be
   * missing briefly during an installation.
   */
  readonly graceMs: number;
}

export const SnapshotProblem = z.enum(['late', 'suspended', 'missing']);

export const SnapshotIncident = z.strictObject({
  ...incidentFields,
  problem: SnapshotProblem,
  /** The last good snapshot. */
  lastGood: z.iso.datetime({ offset: true }).optional(),
  /** The last failed Job that was reported. */
  failed: z.string().max(253).optional(),
  reminders: z.int(),
  remindAt: timestamp,
});

export const SnapshotState = z.strictObject({
  last: z.int().min(0),
  /** A problem that hasn't lasted for `graceMs` yet. */
  doubt: z.strictObject({ problem: SnapshotProblem, since: timestamp }).optional(),
  /** The incidents that are open or not fully published, oldest first. */
  incidents: z.array(SnapshotIncident).max(20),
});

export type SnapshotState = z.infer<typeof SnapshotState>;

export const initialSnapshotState: SnapshotState = { last: 0, incidents: [] };

export const snapshotRecord = {
  name: 'incident-snapshots',
  schema: SnapshotState,
  empty: initialSnapshotState,
};

export type SnapshotIncident = z.infer<typeof SnapshotIncident>;

/**
 * Returns the state after a check. An incident opens when something is wrong, and ends only with the next successful
 * snapshot. Recreating or resuming the CronJob isn't enough, because that alone produces no backup.
 */
export function updateSnapshots(
  state: SnapshotState,
  status: SnapshotStatus,
  { now, rules }: { readonly now: number; readonly rules: SnapshotRules },
): SnapshotState {
  const problem = snapshotProblem(status, now, rules.maxAgeMs);
  const { doubt, ...rest } = state;
  const open = rest.incidents.find(({ endedAt }) => endedAt === undefined);
  if (open !== undefined) {
    const isTaken = Date.parse(status.lastGood ?? '') > Date.parse(open.since);
    const next =
      problem === undefined && isTaken
        ? endIncident(open, status, now)
        : updateOpen(open, problem ?? 'late', status, now);
    return updateIncident(rest, open.number, () => next);
  }
  if (problem === undefined) return rest;
  const since = doubt?.problem === problem ? doubt.since : isoTime(now);
  if (now - Date.parse(since) < rules.graceMs) return { ...rest, doubt: { problem, since } };
  const remindAt = nextReminder(0, now);
  const opened = { ...newIncident(rest.last + 1, Date.parse(since)), problem, reminders: 0, remindAt };
  const incident = updateOpen(opened, problem, status, now);
  return { last: incident.number, incidents: [...rest.incidents.slice(-19), incident] };
}

export type SnapshotProblem = z.infer<typeof SnapshotProblem>;

/**
 * Returns what is wrong with the snapshots, or undefined if nothing is. If no snapshot has succeeded yet, `maxAgeMs`
 * is measured from the CronJob's creation.
 */
function snapshotProblem(
  { cronJob, lastGood }: SnapshotStatus,
  now: number,
  maxAgeMs: number,
): SnapshotProblem | undefined {
  if (cronJob === undefined) return 'missing';
  // Check for suspension before age, because a suspended CronJob's last snapshot eventually becomes too old as well.
  if (cronJob.suspended) return 'suspended';
  return now - Date.parse(lastGood ?? cronJob.createdAt) > maxAgeMs ? 'late' : undefined;
}

function endIncident(
  incident: SnapshotIncident,
  { lastGood }: SnapshotStatus,
  now: number,
): SnapshotIncident {
  const entry = { ...createEntry('Snapshots have resumed', now), state: 'success' as const };
  const updated = addEntry(incident, entry);
  return { ...updated, endedAt: isoTime(now), ...(lastGood === undefined ? {} : { lastGood }) };
}

function createEntry(title: string, now: number): Entry {
  return { at: isoTime(now), title: title.slice(0, 300), state: 'warning', mention: false };
}

const problemChanges: Readonly<Record<SnapshotProblem, string>> = {
  late: 'The CronJob is active, but hasn’t produced a snapshot yet',
  suspended: 'The CronJob was suspended',
  missing: 'The CronJob no longer exists',
};

function updateOpen(
  incident: SnapshotIncident,
  problem: SnapshotProblem,
  status: SnapshotStatus,
  now: number,
): SnapshotIncident {
  const changed = problem === incident.problem ? incident : addChange(incident, problemChanges[problem], now);
  const { lastGood } = status;
  const next = { ...changed, problem, ...(lastGood === undefined ? {} : { lastGood }) };
  return addReminder(addFailedJob(next, status, now), now);
}

function addChange(incident: SnapshotIncident, title: string, now: number): SnapshotIncident {
  return addRateLimitedEntry(incident, createEntry(title, now));
}

const hourMs = 3_600_000;

/** The delay before each reminder. The last one repeats. */
const reminderDelaysMs = [24 * hourMs, 48 * hourMs, 168 * hourMs];

function nextReminder(reminders: number, now: number): string {
  return isoTime(now + (reminderDelaysMs[Math.min(reminders, reminderDelaysMs.length - 1)] ?? 0));
}

function addReminder(incident: SnapshotIncident, now: number): SnapshotIncident {
  if (now < Date.parse(incident.remindAt)) return incident;
  const reminders = incident.reminders + 1;
  const entry = createEntry('Still no Vault snapshot', now);
  return { ...addEntry(incident, entry), reminders, remindAt: nextReminder(reminders, now) };
}

function addFailedJob(incident: SnapshotIncident, { runs }: SnapshotStatus, now: number): SnapshotIncident {
  const [newest] = runs;
  if (newest?.state !== 'failed' || newest.name === incident.failed) return incident;
  const title = `Job ${newest.name} failed: ${newest.why ?? 'no reason given'}`;
  return { ...addChange(incident, title, now), failed: newest.name.slice(0, 253) };
}
