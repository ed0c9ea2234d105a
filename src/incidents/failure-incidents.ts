/** The state machine for incidents about failing ExternalSecrets, with one incident per cause. */

import { z } from 'zod';
import { formatObjectName } from '../core/names.ts';
import { count } from '../core/text.ts';
import type { SyncFailure } from '../ports/secret-sync.ts';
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

export const failureStorageLimits = { members: 200, incidents: 50 } as const;

const Member = z.strictObject({ name: z.string().max(320), since: timestamp });

export type Member = z.infer<typeof Member>;

export const FailureIncident = z.strictObject({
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
  members: z.array(Member).max(failureStorageLimits.members),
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
  incidents: z.array(FailureIncident).max(failureStorageLimits.incidents),
});

export type FailureState = z.infer<typeof FailureState>;

export const initialFailureState: FailureState = { last: 0, incidents: [] };

export const failureRecord = { role: 'incident-failures', schema: FailureState, empty: initialFailureState };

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
  const free = failureStorageLimits.incidents - incidents.length;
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
    members: members.slice(0, failureStorageLimits.members),
    beyond: Math.max(0, members.length - failureStorageLimits.members),
  };
}

/** Returns one line for the thread, or an empty string if the members are the same. */
function describeFailureChange(before: FailureIncident, members: readonly Member[]): string {
  // Not all names are stored, so they can't be compared.
  if (before.beyond > 0 || members.length > failureStorageLimits.members) return '';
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
