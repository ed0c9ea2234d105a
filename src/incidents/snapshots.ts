/** Monitors Vault's snapshot CronJob for incidents. */

import { z } from 'zod';
import type { Call, Clock } from '../core/call.ts';
import type { Action, Card, Text } from '../core/card.ts';
import type { Log } from '../core/log.ts';
import { formatObjectName } from '../core/names.ts';
import { describeDuration } from '../core/time.ts';
import type { Loop, Role } from '../engine/leader-election.ts';
import { everyWhileLeading } from '../engine/leader-election.ts';
import type { RecordStore } from '../engine/records.ts';
import { resumeCommand } from '../ports/cluster.ts';
import type { SnapshotStatus, Snapshots } from '../ports/snapshots.ts';
import type { ReplyTarget, ThreadedSurface } from '../ports/surface.ts';
import type { Entry } from './incident.ts';
import {
  addEntry,
  addRateLimitedEntry,
  duplicateCard,
  incidentFields,
  isoTime,
  lateLine,
  newIncident,
  timelineCard,
  timestamp,
  updateIncident,
} from './incident.ts';
import { IncidentStore, reconcileStored } from './publisher.ts';

export interface WatchSnapshotsOptions {
  readonly snapshots: Snapshots;
  readonly records: RecordStore;
  readonly surface: ThreadedSurface;
  readonly place: ReplyTarget;
  readonly role: () => Role;
  readonly isQuiet?: () => boolean;
  readonly clock: Clock;
  readonly log: Log;
  readonly rules: SnapshotRules;
  readonly pollMs: number;
}

export interface SnapshotRules {
  /** The maximum age of the last good snapshot. */
  readonly maxAgeMs: number;
  /** How long a problem must last before it is reported, because manifests are applied one at a time. */
  readonly graceMs: number;
}

const SnapshotProblem = z.enum(['late', 'suspended', 'missing']);

const SnapshotIncident = z.strictObject({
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
  role: 'incident-snapshots',
  schema: SnapshotState,
  empty: initialSnapshotState,
};

const checkTimeoutMs = 15_000;

/**
 * Reports when snapshots stop. Only the elected leader does this. Without the API server there is no leader, but the
 * snapshot status is unknown then anyway.
 */
export class SnapshotWatch {
  readonly #options: WatchSnapshotsOptions;
  readonly #incidents: IncidentStore<SnapshotState>;
  #lastGood: string | undefined;

  constructor(options: WatchSnapshotsOptions) {
    this.#options = options;
    const cronJob = formatObjectName(options.snapshots.cronJob);
    this.#incidents = new IncidentStore({
      ...options,
      record: snapshotRecord,
      reconcile: reconcileStored,
      // Missing snapshots break nothing immediately, so the alert can wait for the end of quiet hours.
      mustWait: options.isQuiet,
      cards: {
        incident: (_, incident) => snapshotCard(incident, cronJob, options.rules),
        entry: (entry, _, at) => timelineCard(entry, at),
        duplicate: duplicateSnapshotCard,
      },
    });
  }

  loops(): readonly Loop[] {
    return [
      everyWhileLeading(this.#options, {
        name: 'the watch for snapshots',
        everyMs: this.#options.pollMs,
        timeoutMs: checkTimeoutMs,
        isLeader: () => this.#incidents.isLeader(),
        work: (call) => this.#check(call),
        forget: () => {
          this.#lastGood = undefined;
        },
      }),
      ...this.#incidents.loops('alerts about snapshots'),
    ];
  }

  /** `lastSnapshot` is when the last successful snapshot finished. */
  readings(): { readonly snapshotsMissing?: boolean; readonly lastSnapshot?: string } {
    if (!this.#incidents.isLeader()) return {};
    const snapshotsMissing = this.#incidents.state.incidents.some(({ endedAt }) => endedAt === undefined);
    return { snapshotsMissing, lastSnapshot: this.#lastGood };
  }

  /** Describes why alerts aren't being published. */
  problems(): readonly string[] {
    return this.#incidents.problems();
  }

  /** Saves unsaved changes. Never throws. */
  flush(signal: AbortSignal): Promise<void> {
    return this.#incidents.flush(signal);
  }

  async #check(call: Call): Promise<void> {
    const { snapshots, clock, rules } = this.#options;
    const status = await snapshots.status(call);
    this.#lastGood = status.lastGood;
    // Checked again, because this pod may have lost the election in the meantime.
    if (!this.#incidents.isLeader()) return;
    this.#incidents.update((state) => updateSnapshots(state, status, { now: clock.now(), rules }));
  }
}

export type SnapshotIncident = z.infer<typeof SnapshotIncident>;

/** Depends on nothing but its arguments, so that the message is edited only when something changes. */
export function snapshotCard(
  incident: SnapshotIncident,
  cronJob: string,
  { graceMs }: Pick<SnapshotRules, 'graceMs'>,
): Card {
  const card =
    incident.endedAt === undefined ? openCard(incident, cronJob) : endedCard(incident, incident.endedAt);
  return { ...card, details: [...(card.details ?? []), ...lateLine(incident, graceMs)] };
}

const readinessAction: Action = { label: 'Readiness', command: 'vault readiness' };

const snapshotAction: Action = { label: 'Take one now', command: 'vault snapshot' };

function openCard(incident: SnapshotIncident, cronJob: string): Card {
  const { problem, lastGood, since } = incident;
  return {
    state: 'warning',
    title: titleOf(incident),
    lines: [
      lastGood === undefined
        ? 'If the cluster is lost, Vault can’t be restored.'
        : ['If the cluster is lost, so is everything that was written since ', { time: lastGood }, '.'],
      helpLine(problem, cronJob),
    ],
    // The bot can't take a snapshot without the CronJob.
    actions: [...(problem === 'missing' ? [] : [snapshotAction]), readinessAction],
    details: [['Noticed ', { time: since }, '.']],
  };
}

function titleOf({ problem, lastGood }: SnapshotIncident): string {
  if (problem === 'missing') return 'Vault has no snapshots: their CronJob is missing';
  if (problem === 'suspended') return 'Snapshots of Vault are suspended';
  return lastGood === undefined
    ? 'No snapshot of Vault has been taken yet'
    : 'Snapshots of Vault have stopped';
}

function helpLine(problem: SnapshotProblem, cronJob: string): Text {
  const [namespace = '', name = ''] = cronJob.split('/');
  switch (problem) {
    case 'missing':
      return [
        'Set ',
        { code: 'snapshots.enabled' },
        ' in the values of the chart, or name your CronJob in ',
        { code: 'config.recovery.snapshots' },
        '.',
      ];
    case 'suspended':
      return ['Resume them: ', { code: resumeCommand('cronjob', { namespace, name }) }];
    case 'late':
      return ['See why their Jobs failed: ', { code: `kubectl describe jobs -n ${namespace}` }];
  }
}

function endedCard({ since, lastGood }: SnapshotIncident, endedAt: string): Card {
  const took = describeDuration(Date.parse(endedAt) - Date.parse(since));
  return {
    state: 'success',
    title: 'Snapshots of Vault are taken again',
    lines: lastGood === undefined ? [] : [['The last good one is of ', { time: lastGood }, '.']],
    actions: [readinessAction],
    details: [`It took ${took} from when it was noticed.`],
  };
}

export function duplicateSnapshotCard(incident: SnapshotIncident): Card {
  return duplicateCard(incident, readinessAction);
}

/**
 * Returns the state after a check. An incident opens when something is wrong, and only ends with the next successful
 * snapshot, because a restored or resumed CronJob hasn't taken one yet.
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
  const incident = startIncident(newIncident(rest.last + 1, Date.parse(since)), problem, status, now);
  return { last: incident.number, incidents: [...rest.incidents.slice(-19), incident] };
}

export type SnapshotProblem = z.infer<typeof SnapshotProblem>;

/** Returns undefined if there is no problem. The first snapshot is allowed as much time as any later one. */
function snapshotProblem(
  { cronJob, lastGood }: SnapshotStatus,
  now: number,
  maxAgeMs: number,
): SnapshotProblem | undefined {
  if (cronJob === undefined) return 'missing';
  // Checked first, because a suspended CronJob eventually counts as late too.
  if (cronJob.suspended) return 'suspended';
  return now - Date.parse(lastGood ?? cronJob.createdAt) > maxAgeMs ? 'late' : undefined;
}

function endIncident(
  incident: SnapshotIncident,
  { lastGood }: SnapshotStatus,
  now: number,
): SnapshotIncident {
  const entry = { ...createEntry('Snapshots are taken again', now), state: 'success' as const };
  const updated = addEntry(incident, entry);
  return { ...updated, endedAt: isoTime(now), ...(lastGood === undefined ? {} : { lastGood }) };
}

function createEntry(words: string, now: number): Entry {
  return { at: isoTime(now), words: words.slice(0, 300), state: 'warning', mention: false };
}

const problemChanges: Readonly<Record<SnapshotProblem, string>> = {
  late: 'The CronJob runs, and no snapshot has come of it yet',
  suspended: 'The CronJob was suspended',
  missing: 'The CronJob is gone',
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

function addChange(incident: SnapshotIncident, words: string, now: number): SnapshotIncident {
  return addRateLimitedEntry(incident, createEntry(words, now));
}

const hourMs = 3_600_000;

/** The delay before each reminder. The last one repeats. */
const reminderDelaysMs = [24 * hourMs, 48 * hourMs, 168 * hourMs];

function addReminder(incident: SnapshotIncident, now: number): SnapshotIncident {
  if (now < Date.parse(incident.remindAt)) return incident;
  const reminders = incident.reminders + 1;
  const pause = reminderDelaysMs[Math.min(reminders, reminderDelaysMs.length - 1)] ?? 0;
  const entry = createEntry('Still no snapshot of Vault', now);
  return { ...addEntry(incident, entry), reminders, remindAt: isoTime(now + pause) };
}

function addFailedJob(incident: SnapshotIncident, { runs }: SnapshotStatus, now: number): SnapshotIncident {
  const [newest] = runs;
  if (newest?.state !== 'failed' || newest.name === incident.failed) return incident;
  const words = `Job ${newest.name} failed: ${newest.why ?? 'it does not say why'}`;
  return { ...addChange(incident, words, now), failed: newest.name.slice(0, 253) };
}

function startIncident(
  incident: ReturnType<typeof newIncident>,
  problem: SnapshotProblem,
  status: SnapshotStatus,
  now: number,
): SnapshotIncident {
  const opened: SnapshotIncident = {
    ...incident,
    problem,
    reminders: 0,
    remindAt: isoTime(now + (reminderDelaysMs[0] ?? 0)),
    ...(status.lastGood === undefined ? {} : { lastGood: status.lastGood }),
  };
  return addFailedJob(opened, status, now);
}
