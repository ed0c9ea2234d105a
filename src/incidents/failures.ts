/** Monitors ExternalSecrets for sync failures. */

import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import type { Call, Clock } from '../core/call.ts';
import type { Action, Card, Inline, Text } from '../core/card.ts';
import { capitalise, formatWords } from '../core/card.ts';
import { isKnownError } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import type { Log } from '../core/log.ts';
import type { ObjectName } from '../core/names.ts';
import { formatObjectName } from '../core/names.ts';
import { count } from '../core/text.ts';
import { describeDuration } from '../core/time.ts';
import type { Role } from '../engine/leader-election.ts';
import type { Loop } from '../engine/loops.ts';
import { everyWhileLeading } from '../engine/loops.ts';
import type { RecordStore } from '../engine/records.ts';
import type { Cluster } from '../ports/cluster.ts';
import type { SecretSync, SyncFailure } from '../ports/secret-sync.ts';
import type { ReplyTarget, ThreadedSurface } from '../ports/surface.ts';
import { duplicateCard, lateLine, timelineCard } from './cards.ts';
import {
  addRateLimitedEntry,
  earliest,
  incidentFields,
  isoTime,
  joinNames,
  newIncident,
  shortText,
  timestamp,
} from './incident.ts';
import { IncidentStore, reconcileStored } from './incident-store.ts';

export interface WatchFailuresOptions {
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: Pick<SecretSync, 'failures'>;
  readonly records: RecordStore;
  readonly surface: ThreadedSurface;
  readonly place: ReplyTarget;
  readonly role: () => Role;
  /** Whether a seal incident explains the failures that Vault causes. */
  readonly hasSealIncident: () => boolean;
  /**
   * The ExternalSecrets that were merged and are waiting for their first value, which is not a failure. Default:
   * none.
   */
  readonly awaitingValues?: (call: Call) => Promise<ReadonlySet<string>>;
  /** The keys that an ExternalSecret reads but Vault lacks. Default: unknown. */
  readonly missingProperties?: (name: ObjectName, call: Call) => Promise<readonly string[]>;
  readonly clock: Clock;
  readonly log: Log;
  readonly pollMs: number;
  /** How long an ExternalSecret must fail before it is reported. */
  readonly graceMs: number;
  readonly calmMs: number;
}

export const maxStored = { members: 200, incidents: 50 } as const;

const Member = z.strictObject({ name: z.string().max(320), since: timestamp });

export type Member = z.infer<typeof Member>;

const FailureIncident = z.strictObject({
  ...incidentFields,
  /** The cause that its members have in common. */
  group: shortText,
  says: shortText,
  fix: shortText.optional(),
  /** The keys that the first member reads but Vault lacks, such as `api-key token`. */
  missing: shortText.optional(),
  /** Whether the Secrets of its members are missing, too. */
  noSecret: z.boolean(),
  /** The ExternalSecrets that are failing now. `beyond` counts those that aren't stored by name. */
  members: z.array(Member).max(maxStored.members),
  beyond: z.int().min(0),
  /** The maximum number that failed at the same time. */
  peak: z.int().min(0),
  /** Since when none has been failing, and the names of the last ones that did. The incident ends if that lasts. */
  calmSince: timestamp.optional(),
  lastNames: shortText.optional(),
});

export type FailureIncident = z.infer<typeof FailureIncident>;

export const FailureState = z.strictObject({
  last: z.int().min(0),
  /** The incidents that are open or not fully published, oldest first. */
  incidents: z.array(FailureIncident).max(maxStored.incidents),
});

export type FailureState = z.infer<typeof FailureState>;

export const initialFailureState: FailureState = { last: 0, incidents: [] };

export const failureRecord = { role: 'incident-failures', schema: FailureState, empty: initialFailureState };

const maxPollMs = 10_000;

const checkTimeoutMs = 10_000;

/**
 * Reports failing ExternalSecrets, with one message per cause. Only the elected leader does this. Without the API
 * server there is no leader, but the status of ExternalSecrets is unknown then anyway.
 */
export class FailureWatch {
  readonly #options: WatchFailuresOptions;
  readonly #incidents: IncidentStore<FailureState>;
  /** Caches the missing keys by ExternalSecret and failure start time, so that Vault is queried only once. */
  readonly #missing = new LRUCache<string, string>({ max: 100 });
  #problem: string | undefined;
  #failing: number | undefined;

  constructor(options: WatchFailuresOptions) {
    this.#options = options;
    const { graceMs, calmMs } = options;
    this.#incidents = new IncidentStore({
      ...options,
      record: failureRecord,
      reconcile: reconcileStored,
      cards: {
        incident: (_, incident) => failureCard(incident, { graceMs, calmMs }),
        entry: (entry, _, at) => timelineCard(entry, at),
        duplicate: duplicateFailureCard,
      },
    });
  }

  loops(): readonly Loop[] {
    return [
      everyWhileLeading(this.#options, {
        name: 'the watch for failing ExternalSecrets',
        everyMs: Math.min(maxPollMs, this.#options.graceMs / 4),
        timeoutMs: checkTimeoutMs,
        isLeader: () => this.#incidents.isLeader(),
        work: (call) => this.#check(call),
        forget: () => {
          this.#failing = undefined;
        },
      }),
      ...this.#incidents.loops('alerts about failing ExternalSecrets'),
    ];
  }

  /** The number of failing ExternalSecrets, whether or not they were reported. */
  readings(): { readonly failing?: number } {
    return this.#incidents.isLeader() ? { failing: this.#failing } : {};
  }

  /** Describes why alerts aren't being published. */
  problems(): readonly string[] {
    // If another pod leads, it reports its own problem.
    const problem = this.#incidents.isLeader() ? this.#problem : undefined;
    return [...(problem === undefined ? [] : [problem]), ...this.#incidents.problems()];
  }

  /** Saves unsaved changes. Never throws. */
  flush(signal: AbortSignal): Promise<void> {
    return this.#incidents.flush(signal);
  }

  async #check(call: Call): Promise<void> {
    const { cluster, clock, hasSealIncident, graceMs, calmMs } = this.#options;
    if (!cluster.health().ready) return;
    const failures = await this.#findFailures(call).catch((error: unknown) => {
      this.#failing = undefined;
      if (isKnownError(error)) this.#problem = `it is not known which ExternalSecrets fail: ${error.wrong}`;
      throw error;
    });
    this.#problem = undefined;
    this.#failing = failures.length;
    // Checked again, because this pod may have lost the election in the meantime.
    if (!this.#incidents.isLeader()) return;
    const missing = await this.#findMissing(failures, call);
    const observation = { at: clock.now(), failures, missing, hasSealIncident: hasSealIncident() };
    this.#incidents.update((state) => updateFailures(state, observation, { graceMs, calmMs }));
  }

  /** Looks up the missing keys of only the first few failures, because an alert offers to fix just one. */
  async #findMissing(failures: readonly SyncFailure[], call: Call): Promise<ReadonlyMap<string, string>> {
    const lacking = failures.filter(({ lacksValue }) => lacksValue === true).slice(0, maxNamed);
    const found = new Map<string, string>();
    for (const failure of lacking) {
      const name = formatObjectName(failure);
      const key = `${name} ${failure.since}`;
      try {
        const known =
          this.#missing.get(key) ?? (await this.#options.missingProperties?.(failure, call))?.join(' ');
        this.#missing.set(key, known);
        if (known) found.set(name, known);
      } catch (error) {
        // Send the alert anyway, without the buttons for the missing keys.
        if (!isRecoverable(error, call)) throw error;
      }
    }
    return found;
  }

  async #findFailures(call: Call): Promise<readonly SyncFailure[]> {
    const failures = await this.#options.secretSync.failures(call);
    const awaiting = failures.length === 0 ? undefined : await this.#options.awaitingValues?.(call);
    return failures.filter((each) => awaiting?.has(formatObjectName(each)) !== true);
  }
}

export interface FailureCardOptions {
  /** How long an ExternalSecret must fail before it is reported. */
  readonly graceMs: number;
  /** How long no ExternalSecret may fail before the incident ends. */
  readonly calmMs: number;
}

/** Depends on nothing but its arguments, so that the message is edited only when something changes. */
export function failureCard(incident: FailureIncident, { graceMs, calmMs }: FailureCardOptions): Card {
  const card = incident.calmSince === undefined ? openCard(incident) : solvedCard(incident, calmMs);
  return { ...card, details: [...(card.details ?? []), ...lateLine(incident, graceMs)] };
}

const list: Action = { label: 'All that fail', command: 'secret list --failing' };

function openCard(incident: FailureIncident): Card {
  const { number, since, noSecret, suppressed, changes, members, beyond } = incident;
  const total = members.length + beyond;
  const [first] = members;
  const impact = noSecret
    ? 'There is no Secret: pods that need it can’t start.'
    : 'Apps keep running with what they have, and get no new values.';
  return {
    state: noSecret ? 'failure' : 'warning',
    title: `${total === 1 && first !== undefined ? first.name : count(total, 'ExternalSecret')} can’t be synced`,
    lines: [repairLine(incident), ['Since ', { time: since }, `. ${impact}`]],
    actions: [
      ...repairActions(incident),
      ...(first === undefined ? [] : [{ label: 'Status', command: `secret status ${first.name}` }]),
      ...(total > 1 ? [list] : []),
    ],
    details: [
      ...(total > 1 ? [memberLine(incident)] : []),
      `Failure ${number}.`,
      ...(suppressed === 0
        ? []
        : [`It changed ${count(changes, 'time')}; ${suppressed} of them are not reported one by one.`]),
    ],
  };
}

/** Says what is wrong and how to fix it. */
function repairLine({ says, fix, members, beyond, missing }: FailureIncident): Text {
  const [first] = members;
  if (first !== undefined && missing !== undefined) {
    const names = missing.replaceAll(' ', ', ');
    return `Vault has no ${names} for ${first.name}. Whoever looks after it generates a value, or enters the one that they have.`;
  }
  const cause = `${capitalise(says)}.${fix === undefined ? '' : ` ${fix}.`}`;
  if (members.length + beyond > 1)
    return formatWords(`${cause} Then External Secrets syncs all of them by itself, within minutes.`);
  return formatWords(first === undefined ? cause : `${cause} Then: \`/secret sync ${first.name}\``);
}

/** A missing value can be written right away. Any other cause has to be fixed first. */
function repairActions({ members: [first, second], missing }: FailureIncident): readonly Action[] {
  if (first === undefined) return [];
  if (missing !== undefined) {
    const what = `${first.name} ${missing}`;
    return [
      { label: 'Generate a value', command: `secret rotate ${what}`, style: 'primary' },
      { label: 'Enter a value', command: `secret set ${what}` },
    ];
  }
  return second === undefined ? [{ label: 'Sync', command: `secret sync ${first.name}` }] : [];
}

const maxNamed = 10;

function memberLine({ members, beyond }: FailureIncident): Text {
  const line: Inline[] = members
    .slice(0, maxNamed)
    .flatMap(({ name, since }, index) => [`${index === 0 ? '' : ', '}${name} (since `, { time: since }, ')']);
  const rest = members.length + beyond - Math.min(members.length, maxNamed);
  return [...line, rest > 0 ? ` and ${rest} more.` : '.'];
}

/** The ExternalSecrets may now be failing for another reason, which another message reports. */
function solvedCard(incident: FailureIncident, calmMs: number): Card {
  const { number, says, since, calmSince = since, endedAt, lastNames, peak, changes } = incident;
  const took = describeDuration(Math.max(0, Date.parse(calmSince) - Date.parse(since)));
  const ends = new Date(Date.parse(calmSince) + calmMs).toISOString();
  return {
    state: 'success',
    title: `${lastNames ?? 'What failed'} syncs again`,
    lines: [
      `It had failed${endedAt === undefined ? '' : ` for ${took}`} with “${says}”. Nothing is left to do.`,
    ],
    actions: [list],
    details: [
      [`Failure ${number}: from `, { time: since }, ' to ', { time: calmSince }, '.'],
      ...(endedAt === undefined ? [['Closes ', { time: ends }, ' if nothing else fails.']] : []),
      ...(peak < 2 ? [] : [`${count(peak, 'ExternalSecret')} failed at the same time, at most.`]),
      ...(changes < 3 ? [] : [`It changed ${changes} times.`]),
    ],
  };
}

export function duplicateFailureCard(incident: FailureIncident): Card {
  return duplicateCard(incident, list);
}

export interface FailureObservation {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly failures: readonly SyncFailure[];
  /** The keys that Vault lacks, by ExternalSecret. */
  readonly missing?: ReadonlyMap<string, string>;
  /** Whether a seal incident is open. Failures that Vault causes belong to that incident and its resync. */
  readonly hasSealIncident: boolean;
}

export interface FailureRules {
  /** How long an ExternalSecret must fail before it is reported. */
  readonly graceMs: number;
  /** How long no ExternalSecret may fail before the incident ends. */
  readonly calmMs: number;
}

/** Returns the state after a check. There is one incident per cause, whose members change over time. */
export function updateFailures(
  before: FailureState,
  seen: FailureObservation,
  rules: FailureRules,
): FailureState {
  const groups = Map.groupBy(
    seen.failures.filter((failure) => isReportable(failure, seen, rules)),
    ({ group }) => group.slice(0, 300),
  );
  const incidents = before.incidents.map((incident) => {
    if (incident.endedAt !== undefined || isHiddenBySeal(incident, seen)) return incident;
    const current = groups.get(incident.group) ?? [];
    groups.delete(incident.group);
    return updateOpen(incident, current, seen, rules);
  });
  const free = maxStored.incidents - incidents.length;
  const opened = [...groups.values()]
    .slice(0, free)
    .map((failures, index) => startIncident(before.last + 1 + index, failures, seen));
  return { last: before.last + opened.length, incidents: [...incidents, ...opened] };
}

function isReportable(
  { since, bySeal }: SyncFailure,
  { at, hasSealIncident }: FailureObservation,
  { graceMs }: FailureRules,
): boolean {
  if (hasSealIncident && bySeal) return false;
  return since === undefined || at - Date.parse(since) >= graceMs;
}

/** An incident from before Vault was sealed is left unchanged, because its own cause may or may not be gone. */
function isHiddenBySeal(
  { group, calmSince }: FailureIncident,
  { hasSealIncident, failures }: FailureObservation,
): boolean {
  if (!hasSealIncident || calmSince !== undefined) return false;
  return failures.some((each) => each.bySeal && each.group.slice(0, 300) === group);
}

function updateOpen(
  open: FailureIncident,
  failures: readonly SyncFailure[],
  { at, missing }: FailureObservation,
  { calmMs }: FailureRules,
): FailureIncident {
  const members = membersOf(failures, at);
  const { calmSince, lastNames, missing: _, ...rest } = open;
  const next: FailureIncident = {
    ...rest,
    ...(failures.length === 0 ? {} : describeCause(failures[0])),
    ...truncateMembers(members),
    ...missingOf(members, missing),
    peak: Math.max(open.peak, members.length),
    ...(members.length > 0
      ? {}
      : { calmSince: earliest(calmSince, isoTime(at)), lastNames: lastNames ?? namesOf(open) }),
  };
  const words = describeFailureChange(open, members);
  if (words !== '') {
    const state = members.length > open.members.length + open.beyond ? 'warning' : 'success';
    return addRateLimitedEntry(next, { at: isoTime(at), words, state, mention: false });
  }
  const isCalm = calmSince !== undefined && at - Date.parse(calmSince) >= calmMs;
  return members.length === 0 && isCalm ? { ...next, endedAt: isoTime(at) } : next;
}

function namesOf({ members, beyond }: FailureIncident): string {
  return beyond > 0
    ? count(members.length + beyond, 'ExternalSecret')
    : listNames(members.map(({ name }) => name)).slice(0, 300);
}

function membersOf(failures: readonly SyncFailure[], at: number): readonly Member[] {
  return failures
    .map((failure) => ({
      name: formatObjectName(failure),
      since: isoTime(Date.parse(failure.since ?? isoTime(at))),
    }))
    .toSorted((a, b) => (a.since === b.since ? compare(a.name, b.name) : compare(a.since, b.since)));
}

function compare(a: string, b: string): number {
  return a < b ? -1 : 1;
}

function describeCause(
  failure: SyncFailure | undefined,
): Pick<FailureIncident, 'group' | 'says' | 'fix' | 'noSecret'> {
  const { group = '', says = '', fix, noSecret = false } = failure ?? {};
  return {
    group: group.slice(0, 300),
    says: says.slice(0, 300),
    ...(fix === undefined ? {} : { fix: fix.slice(0, 300) }),
    noSecret,
  };
}

function truncateMembers(members: readonly Member[]): Pick<FailureIncident, 'members' | 'beyond'> {
  return {
    members: members.slice(0, maxStored.members),
    beyond: Math.max(0, members.length - maxStored.members),
  };
}

/** Returns one line for the thread, or an empty string if the members are the same. */
function describeFailureChange(before: FailureIncident, members: readonly Member[]): string {
  // Not all names are stored, so they can't be compared.
  if (before.beyond > 0 || members.length > maxStored.members) return '';
  const previous = new Set(before.members.map(({ name }) => name));
  const current = new Set(members.map(({ name }) => name));
  const added = members.filter(({ name }) => !previous.has(name)).map(({ name }) => name);
  const removed = before.members.filter(({ name }) => !current.has(name)).map(({ name }) => name);
  const words = [
    ...(added.length === 0 ? [] : [`${listNames(added)} ${added.length === 1 ? 'fails' : 'fail'} too`]),
    ...(removed.length === 0
      ? []
      : [`${listNames(removed)} no longer ${removed.length === 1 ? 'fails' : 'fail'} this way`]),
  ];
  return words.join('; ').slice(0, 300);
}

/** Lists names like `media/jellyfin, media/plex, home/homarr and 4 more`. */
export function listNames(names: readonly string[], few = 3): string {
  if (names.length <= few + 1) return joinNames(names);
  return `${names.slice(0, few).join(', ')} and ${names.length - few} more`;
}

function missingOf(
  [first]: readonly Member[],
  missing: FailureObservation['missing'],
): Pick<FailureIncident, 'missing'> {
  const names = missing?.get(first?.name ?? '');
  // A truncated list could name the wrong key.
  return names === undefined || names.length > 300 ? {} : { missing: names };
}

function startIncident(
  number: number,
  failures: readonly SyncFailure[],
  { at, missing }: FailureObservation,
): FailureIncident {
  const [first] = failures;
  const members = membersOf(failures, at);
  const earliest = members[0]?.since ?? isoTime(at);
  return {
    ...newIncident(number, Date.parse(earliest)),
    ...describeCause(first),
    ...truncateMembers(members),
    ...missingOf(members, missing),
    peak: members.length,
  };
}
