/** The state machine for incidents about failing ExternalSecrets, with one incident per cause. */

import { z } from 'zod';
import { formatObjectName } from '../../../core/names/names.ts';
import type { SyncFailure } from '../../../core/ports/secret-sync.ts';
import { compareNames, count, listInProse } from '../../../core/text.ts';
import { storedAs } from '../../../engine/records/stored-names.ts';
import { WayBack } from '../../../keys/state/way-back.ts';
import {
  addRateLimitedEntry,
  type Entry,
  earliest,
  type IncidentRules,
  incidentFields,
  isoTime,
  newIncident,
  shortText,
  timestamp,
} from '../../../workflows/health/incident.ts';

export const failureStorageLimits = { members: 200, incidents: 50 } as const;

const Member = z.strictObject({ name: z.string().max(320), since: timestamp });

export type Member = z.infer<typeof Member>;

export const FailureIncident = z.strictObject({
  ...incidentFields,
  /** Identifies the error that the incident's failing ExternalSecrets share. `description` describes it for users. */
  group: shortText,
  description: storedAs('says', shortText),
  fix: shortText.optional(),
  /** The keys that the first failing ExternalSecret reads but Vault lacks, such as `api-key token`. */
  missing: shortText.optional(),
  /** Set with `missing` if it is known to come from Git. */
  isFromGit: z.boolean().optional(),
  /** Set instead if it may lack extracted keys that nothing names. */
  needsKeyNames: z.boolean().optional(),
  /** Set instead if its Secret has the last copy of a value. */
  isLost: z.boolean().optional(),
  /** Set if a write outside the bot has broken the first one. */
  wayBack: WayBack.optional(),
  /** Whether the Secrets of the failing ExternalSecrets are missing, too. */
  noSecret: z.boolean(),
  /**
   * The ExternalSecrets that are failing now. `beyond` counts those that aren't stored by name. If `calmSince` is set
   * too, they are failing for another reason: see `hasOtherCause`.
   */
  members: z.array(Member).max(failureStorageLimits.members),
  beyond: z.int().min(0),
  /** The largest number of ExternalSecrets that were failing at the same time. */
  peak: z.int().min(0),
  /**
   * When the last ExternalSecret stopped failing with this incident's error. `lastNames` lists the ExternalSecrets
   * that recovered last.
   */
  calmSince: timestamp.optional(),
  lastNames: shortText.optional(),
  /** The error that the first ExternalSecret has instead, while `hasOtherCause`. */
  otherError: shortText.optional(),
});

export type FailureIncident = z.infer<typeof FailureIncident>;

export const FailureState = z.strictObject({
  last: z.int().min(0),
  /** The incidents that are open or not fully published, oldest first. */
  incidents: z.array(FailureIncident).max(failureStorageLimits.incidents),
});

export type FailureState = z.infer<typeof FailureState>;

export const initialFailureState: FailureState = { last: 0, incidents: [] };

export const failureRecord = { name: 'incident-failures', schema: FailureState, empty: initialFailureState };

/** The keys that Vault lacks, or `lost` if it once had them. */
export type MissingValues = readonly string[] | 'lost';

export interface FailureObservation {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly failures: readonly SyncFailure[];
  /** Failures that open no incident, because a first value hasn't been entered yet, or their store has an alert. */
  readonly expected?: readonly SyncFailure[];
  /** The keys that Vault lacks, by ExternalSecret. */
  readonly missing?: ReadonlyMap<string, MissingValues>;
  /** By ExternalSecret. */
  readonly waysBack?: ReadonlyMap<string, WayBack>;
  /** Those that lack keys, and are known to come from Git. */
  readonly fromGit?: readonly string[];
  /**
   * Whether Vault is down, or its resync is running. Sync failures that Vault may have caused are then left to its
   * incident.
   */
  readonly hasSealIncident: boolean;
}

/** Returns the state after a check. There is one incident per cause, whose members change over time. */
export function updateFailures(
  before: FailureState,
  seen: FailureObservation,
  rules: IncidentRules,
): FailureState {
  const groups = Map.groupBy(
    seen.failures.filter((failure) => isReportable(failure, before, seen, rules)),
    ({ group }) => group.slice(0, 300),
  );
  const incidents = before.incidents.map((incident) => {
    if (incident.endedAt !== undefined) return incident;
    const current = groups.get(incident.group) ?? [];
    groups.delete(incident.group);
    return isHiddenBySeal(incident, seen) ? incident : updateOpen(incident, current, seen, rules);
  });
  const free = failureStorageLimits.incidents - incidents.length;
  const opened = [...groups.values()]
    .slice(0, free)
    .map((failures, index) => startIncident(before.last + 1 + index, failures, seen, before));
  return { last: before.last + opened.length, incidents: [...incidents, ...opened] };
}

/**
 * Whether the incident's original error is gone, but some of its ExternalSecrets are still failing with another
 * error.
 */
export function hasOtherCause({ calmSince, members }: FailureIncident): boolean {
  return calmSince !== undefined && members.length > 0;
}

function isReportable(
  failure: SyncFailure,
  { incidents }: FailureState,
  { at, hasSealIncident }: FailureObservation,
  { graceMs }: IncidentRules,
): boolean {
  const { since, bySeal, group } = failure;
  if (hasSealIncident && bySeal) return false;
  if (since === undefined || at - Date.parse(since) >= graceMs) return true;
  // Skip the grace period for an ExternalSecret that an incident already lists with this error. Its failure only
  // looks new because it recovered and failed again between two checks.
  const name = formatObjectName(failure);
  return incidents.some(
    (each) => each.group === group.slice(0, 300) && each.members.some((member) => member.name === name),
  );
}

/**
 * Whether an incident's ExternalSecrets are now failing because Vault is sealed. The seal hides whether the
 * incident's original cause is gone, so the incident is left unchanged.
 */
function isHiddenBySeal(
  { group, calmSince, members }: FailureIncident,
  { hasSealIncident, failures }: FailureObservation,
): boolean {
  if (!hasSealIncident || calmSince !== undefined) return false;
  const names = new Set(members.map(({ name }) => name));
  return failures.some(
    (each) => each.bySeal && (each.group.slice(0, 300) === group || names.has(formatObjectName(each))),
  );
}

function updateOpen(
  open: FailureIncident,
  failures: readonly SyncFailure[],
  seen: FailureObservation,
  { stableMs }: IncidentRules,
): FailureIncident {
  const members = membersOf(failures, seen.at);
  const unrecovered = unrecoveredMembers(open, seen);
  const at = isoTime(seen.at);
  const {
    calmSince: _calmSince,
    lastNames: _lastNames,
    missing: _missing,
    isFromGit: _isFromGit,
    needsKeyNames: _needsKeyNames,
    isLost: _isLost,
    wayBack: _wayBack,
    otherError: _otherError,
    ...rest
  } = open;
  const next: FailureIncident =
    members.length === 0
      ? {
          ...rest,
          ...truncateMembers(unrecovered),
          ...calmFields(open, unrecovered, at),
          ...otherErrorOf(unrecovered, seen),
        }
      : {
          ...rest,
          ...describeCause(failures),
          ...truncateMembers(members),
          ...missingOf(members, seen),
          ...wayBackOf(members, seen),
          peak: Math.max(open.peak, members.length),
        };
  const change = describeFailureChange(open, members, unrecovered);
  if (change !== undefined) return addRateLimitedEntry(next, { at, ...change, mention: false });
  const isCalm = next.members.length === 0 && seen.at - Date.parse(next.calmSince ?? at) >= stableMs;
  return isCalm ? { ...next, endedAt: at } : next;
}

/**
 * Returns the fields to update when no ExternalSecret has the incident's original error any more. If some kept
 * failing with another error, `calmSince` is reset when the last of them recovers, because the countdown to closing
 * the incident starts there.
 */
function calmFields(
  open: FailureIncident,
  unrecovered: readonly Member[],
  at: string,
): Pick<FailureIncident, 'calmSince' | 'lastNames'> {
  const calmSince = earliest(open.calmSince, at);
  if (unrecovered.length > 0) return { calmSince };
  return { calmSince: hasOtherCause(open) ? at : calmSince, lastNames: open.lastNames ?? namesOf(open) };
}

/**
 * Returns the incident's ExternalSecrets that still fail, for any reason. If the incident had too many to store all
 * their names, any failing ExternalSecret might be one of them, so all are returned.
 */
function unrecoveredMembers(
  { members, beyond }: FailureIncident,
  { at, failures, expected = [] }: FailureObservation,
): readonly Member[] {
  const names = new Set(members.map(({ name }) => name));
  const all = [...failures, ...expected];
  return membersOf(beyond > 0 ? all : all.filter((each) => names.has(formatObjectName(each))), at);
}

function otherErrorOf(
  [first]: readonly Member[],
  { failures, expected = [] }: FailureObservation,
): Pick<FailureIncident, 'otherError'> {
  const failure = first && [...failures, ...expected].find((each) => formatObjectName(each) === first.name);
  return failure === undefined ? {} : { otherError: failure.description.slice(0, 300) };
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
    .toSorted((a, b) => compareNames(a.since, b.since) || compareNames(a.name, b.name));
}

function describeCause(
  failures: readonly SyncFailure[],
): Pick<FailureIncident, 'group' | 'description' | 'fix' | 'noSecret'> {
  const { group = '', description = '', fix: own, groupFix = own, noSecret = false } = failures[0] ?? {};
  const fix = failures.every((each) => each.fix === own) ? own : groupFix;
  return {
    group: group.slice(0, 300),
    description: description.slice(0, 300),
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

/**
 * Returns one line for the Slack thread under the incident's alert, or undefined if nothing changed. The line counts
 * as a success only if it reports nothing but recoveries.
 */
function describeFailureChange(
  before: FailureIncident,
  members: readonly Member[],
  unrecovered: readonly Member[],
): Pick<Entry, 'title' | 'state'> | undefined {
  // With too many failures to store all their names, the bot can't tell which ones changed, so it posts nothing.
  if (before.beyond > 0 || members.length > failureStorageLimits.members) return undefined;
  const toSet = (list: readonly Member[]): ReadonlySet<string> => new Set(list.map(({ name }) => name));
  const previous = toSet(hasOtherCause(before) ? [] : before.members);
  const current = toSet(members);
  const failing = toSet(unrecovered);
  const added = [...current].filter((name) => !previous.has(name));
  const moved = [...previous].filter((name) => !current.has(name) && failing.has(name));
  const recovered = [...toSet(before.members)].filter((name) => !failing.has(name));
  const clause = (names: readonly string[], text: (verb: string) => string): readonly string[] =>
    names.length === 0 ? [] : [`${listNames(names)} ${text(names.length === 1 ? 'is' : 'are')}`];
  const title = [
    ...clause(added, (verb) => `${verb} also failing`),
    ...clause(moved, (verb) => `${verb} now failing with a different error`),
    ...clause(recovered, (verb) => `${verb} no longer failing`),
  ];
  if (title.length === 0) return undefined;
  return {
    title: title.join('; ').slice(0, 300),
    state: added.length + moved.length > 0 ? 'warning' : 'success',
  };
}

/** Lists names like `media/jellyfin, media/plex, home/homarr and 4 more`. */
export function listNames(names: readonly string[], few = 3): string {
  if (names.length <= few + 1) return listInProse(names);
  return `${names.slice(0, few).join(', ')} and ${names.length - few} more`;
}

/** The record stores the keys as one string, as releases do. */
export function missingKeysOf({ missing }: FailureIncident): readonly string[] {
  return missing?.split(' ') ?? [];
}

function wayBackOf(
  [first]: readonly Member[],
  { waysBack }: FailureObservation,
): Pick<FailureIncident, 'wayBack'> {
  const wayBack = first && waysBack?.get(first.name);
  return wayBack === undefined ? {} : { wayBack };
}

function missingOf(
  [first]: readonly Member[],
  { missing, fromGit }: FailureObservation,
): Pick<FailureIncident, 'missing' | 'isFromGit' | 'needsKeyNames' | 'isLost'> {
  const keys = first && missing?.get(first.name);
  if (first === undefined || keys === undefined) return {};
  if (keys === 'lost') return { isLost: true };
  const names = keys.join(' ');
  if (names === '') return { needsKeyNames: true };
  // Drop a list that is too long to store. Truncating it could cut a key's name short, and the alert would then offer
  // to set the wrong key.
  if (names.length > 300) return {};
  return { missing: names, ...(fromGit?.includes(first.name) && { isFromGit: true }) };
}

function startIncident(
  number: number,
  failures: readonly SyncFailure[],
  seen: FailureObservation,
  before: FailureState,
): FailureIncident {
  const members = membersOf(failures, seen.at);
  // An ExternalSecret that another incident lists has been failing for longer than it has had this error.
  const listed = new Set(before.incidents.flatMap((each) => each.members.map(({ name }) => name)));
  const since = members.find(({ name }) => !listed.has(name))?.since ?? isoTime(seen.at);
  return {
    ...newIncident(number, Date.parse(since)),
    ...describeCause(failures),
    ...truncateMembers(members),
    ...missingOf(members, seen),
    ...wayBackOf(members, seen),
    peak: members.length,
  };
}
