/**
 * The state machine for incidents about sealed or unreachable Vault nodes, as pure functions from one state to the
 * next.
 */

import { z } from 'zod';
import { count, plural } from '../core/text.ts';
import { describeAge, describeDuration } from '../core/time.ts';
import type { Replica } from '../ports/vault.ts';
import type { Entry } from './incident.ts';
import {
  addEntry,
  addRateLimitedEntry,
  earliest,
  incidentFields,
  isoTime,
  joinNames,
  newIncident,
  shortText,
  timestamp,
  updateIncident,
} from './incident.ts';

const ObservedReplica = z.strictObject({
  /** From the configuration, or the host if there is a single address. */
  name: z.string().max(253),
  state: z.enum(['active', 'standby', 'sealed', 'uninitialised', 'unreachable']),
  /** When the node was first seen in this state. */
  since: timestamp,
  unseal: z.strictObject({ given: z.int(), needed: z.int(), of: z.int() }).optional(),
  unsealKey: z.string().max(100).optional(),
  why: shortText.optional(),
});

export type ObservedReplica = z.infer<typeof ObservedReplica>;

/** The ExternalSecrets that need Vault next: the first few, how many more within the hour, and how many are overdue. */
const SecretsDue = z.strictObject({
  next: z.array(z.strictObject({ name: z.string().max(320), at: timestamp })).max(3),
  more: z.int(),
  past: z.int(),
});

export type SecretsDue = z.infer<typeof SecretsDue>;

const maxStored = { names: 500, failed: 10 } as const;

/** An ExternalSecret that still fails. */
const Unhealed = z.strictObject({ name: z.string().max(320), why: shortText });

export type Unhealed = z.infer<typeof Unhealed>;

/** The progress of the resync after an unseal, which revalidates stores and syncs the failed ExternalSecrets. */
export const Healing = z.strictObject({
  /** When Vault became available again. */
  since: timestamp,
  /** The ExternalSecrets that failed during the outage. `total` may exceed the number of stored names. */
  names: z.array(z.string().max(320)).max(maxStored.names),
  total: z.int().min(0),
  live: z.int().min(0),
  /** The first few that still fail. */
  failed: z.array(Unhealed).max(maxStored.failed),
  /** A description of the stores that aren't Ready. */
  stores: shortText.optional(),
  endedAt: timestamp.optional(),
});

export type Healing = z.infer<typeof Healing>;

const SealIncident = z.strictObject({
  ...incidentFields,
  /** `warning`: Vault works, but a node is down. `emergency`: no node is active. */
  severity: z.enum(['warning', 'emergency']),
  worst: z.enum(['warning', 'emergency']),
  /** True if the incident began before monitoring did, so its start time is unknown. */
  found: z.boolean().optional(),
  reminders: z.int(),
  remindAt: timestamp,
  /** Since when all nodes have been healthy. The incident ends if that lasts. */
  calmSince: timestamp.optional(),
  due: SecretsDue.optional(),
  /** The resync after an unseal. Absent while Vault has no active node. */
  healing: Healing.optional(),
});

export type SealIncident = z.infer<typeof SealIncident>;

export const SealState = z.strictObject({
  last: z.int().min(0),
  replicas: z.array(ObservedReplica).max(50),
  /** Since when no node has been active. */
  leaderlessSince: timestamp.optional(),
  /** The incidents that are open or not fully published, oldest first. */
  incidents: z.array(SealIncident).max(20),
});

export type SealState = z.infer<typeof SealState>;

/** The result of one poll, with the nodes from `debounceReplicas`. */
export interface Observation {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly replicas: readonly Replica[];
  /** The names of nodes that haven't answered yet. They keep their previous state. */
  readonly unconfirmed?: readonly string[];
  /** True if Vault hasn't been seen healthy yet, so a problem may have begun long ago. */
  readonly found?: boolean;
  readonly due?: SecretsDue;
}

export interface SealRules {
  /** How long all nodes must be healthy before an incident ends. */
  readonly calmMs: number;
}

interface Transition {
  readonly open: SealIncident;
  readonly before: SealState;
  readonly state: SealState;
  readonly at: number;
}

/**
 * Returns the state after a poll. An incident opens when something is wrong, and ends when all nodes have been
 * healthy for a while. A problem that returns before then belongs to the same incident.
 */
export function updateSeals(before: SealState, observation: Observation, rules: SealRules): SealState {
  const at = isoTime(observation.at);
  const unconfirmed = before.replicas.filter(({ name }) => observation.unconfirmed?.includes(name));
  const replicas = [
    ...observation.replicas.map((replica) => observeReplica(before, replica, at)),
    ...unconfirmed,
  ].toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  if (replicas.length === 0) return before;
  const hasLeader = replicas.some(({ state }) => state === 'active');
  const { leaderlessSince, ...rest } = before;
  const state: SealState = {
    ...rest,
    replicas,
    ...(hasLeader ? {} : { leaderlessSince: earliest(leaderlessSince, at) }),
  };
  const severity = severityOf(before, state, observation.at);
  const open = findOpenIncident(before);
  if (open === undefined) return severity === undefined ? state : startIncident(state, severity, observation);
  const transition: Transition = { open, before, state, at: observation.at };
  const next =
    severity === undefined
      ? updateRecovering(transition, rules)
      : updateOngoing({ ...transition, open: withDue(open, observation) }, severity);
  return { ...state, incidents: [...state.incidents.slice(0, -1), withHealing(next, transition)] };
}

function observeReplica(
  { replicas }: SealState,
  { name, state, unseal, unsealKey, why }: Replica,
  at: string,
): ObservedReplica {
  const before = replicas.find((each) => each.name === name);
  return {
    name,
    state,
    since: before?.state === state ? before.since : at,
    unseal,
    // A node that can't reach its auto-unseal key doesn't start, so it no longer reports that key.
    unsealKey: unsealKey ?? before?.unsealKey,
    ...(why === undefined ? {} : { why: why.slice(0, 300) }),
  };
}

type Severity = SealIncident['severity'];

/** Raft takes a few seconds to elect a leader, which isn't worth waking anyone for. */
const electionMs = 10_000;

function severityOf(
  before: SealState,
  { replicas, leaderlessSince }: SealState,
  at: number,
): Severity | undefined {
  const unsealed = replicas.filter(({ state }) => state === 'active' || state === 'standby').length;
  const allUnsealed = unsealed === replicas.length;
  if (leaderlessSince === undefined) return allUnsealed ? undefined : 'warning';
  // No quorum.
  if (unsealed <= replicas.length / 2) return 'emergency';
  if (at - Date.parse(leaderlessSince) >= electionMs) return 'emergency';
  // A single poll can fall between two leaders.
  return allUnsealed && before.leaderlessSince === undefined ? undefined : 'warning';
}

export function findOpenIncident({ incidents }: SealState): SealIncident | undefined {
  const last = incidents.at(-1);
  return last?.endedAt === undefined ? last : undefined;
}

function startIncident(
  state: SealState,
  severity: Severity,
  { at, due, found = false }: Observation,
): SealState {
  const incident: SealIncident = {
    ...newIncident(state.last + 1, at),
    severity,
    worst: severity,
    reminders: 0,
    remindAt: isoTime(at + reminderDelayMs(0)),
    ...(severity === 'emergency' ? { mentionedAt: isoTime(at) } : {}),
    ...(found ? { found } : {}),
    ...(due === undefined ? {} : { due }),
  };
  return { ...state, last: incident.number, incidents: [...state.incidents.slice(-19), incident] };
}

/** The delay before each reminder. The last one repeats. */
const reminderDelaysMs = [10, 30, 60, 120].map((minutes) => minutes * 60_000);

function reminderDelayMs(reminders: number): number {
  return reminderDelaysMs[Math.min(reminders, reminderDelaysMs.length - 1)] ?? 0;
}

/** How long an incident stays open for its resync, which needs the API server. */
const healingGraceMs = 15 * 60_000;

function updateRecovering({ open, before, state, at }: Transition, { calmMs }: SealRules): SealIncident {
  const since = earliest(open.calmSince, isoTime(at));
  const outcome = open.severity === 'emergency' ? servedAgain : 'All replicas of Vault are up again';
  const change = describeChange(before, state, open.calmSince === undefined ? outcome : undefined);
  const changed =
    change === undefined
      ? open
      : addRateLimitedEntry(open, { at: isoTime(at), ...change, state: 'success', mention: false });
  const next = { ...changed, severity: 'warning' as const, calmSince: since };
  const awaitsHealing =
    open.healing?.endedAt === undefined && at - Date.parse(since) < calmMs + healingGraceMs;
  return at - Date.parse(since) < calmMs || awaitsHealing ? next : { ...next, endedAt: isoTime(at) };
}

const servedAgain = 'Vault serves secrets again';

/** Describes a change and its outcome for the thread. Returns undefined if nothing changed. */
function describeChange(
  before: SealState,
  after: SealState,
  outcome?: string,
): Pick<Entry, 'words' | 'line'> | undefined {
  const changes = after.replicas.flatMap((replica) => {
    const previousState = before.replicas.find(({ name }) => name === replica.name)?.state;
    const change =
      previousState === replica.state ? undefined : describeReplicaChange(replica, previousState);
    return change === undefined ? [] : [{ name: replica.name, change }];
  });
  const words = [...Map.groupBy(changes, ({ change: [one] }) => one).values()]
    .map((same) => {
      const names = joinNames(same.map(({ name }) => name));
      return `${names} ${same[0]?.change[same.length === 1 ? 0 : 1]}`;
    })
    .join('; ')
    .slice(0, 290);
  if (outcome === undefined) return words === '' ? undefined : { words };
  return words === '' ? { words: outcome } : { words: outcome, line: `${words}.` };
}

type ReplicaState = ObservedReplica['state'];

/** Describes a node's change, in the singular and the plural. */
function describeReplicaChange(
  { state }: ObservedReplica,
  previousState: ReplicaState | undefined,
): readonly [one: string, several: string] | undefined {
  const isBack = previousState === 'unreachable';
  switch (state) {
    case 'unreachable':
      return ['can’t be reached', 'can’t be reached'];
    case 'uninitialised':
      return ['is not initialised', 'are not initialised'];
    case 'sealed':
      return isBack
        ? ['answers again, and is sealed', 'answer again, and are sealed']
        : ['is sealed now', 'are sealed now'];
    default:
      if (previousState === 'sealed') return ['was unsealed', 'were unsealed'];
      if (isBack) return ['answers again', 'answer again'];
      // Only the new leader is reported, not the old one.
      return state === 'active' ? ['is the leader now', 'are leaders now'] : undefined;
  }
}

function updateOngoing({ open, before, state, at }: Transition, severity: Severity): SealIncident {
  const incident: SealIncident = {
    ...open,
    severity,
    worst: severity === 'emergency' ? severity : open.worst,
  };
  delete incident.calmSince;
  const change = describeChange(before, state, changeOutcome(open, severity, state));
  const isBetter = countDown(state) < countDown(before);
  const entryState = severity === 'emergency' && !isBetter ? 'failure' : 'warning';
  if (change !== undefined)
    return addRateLimitedEntry(incident, {
      at: isoTime(at),
      ...change,
      state: entryState,
      mention: shouldMention(open, severity, at),
    });
  return isReminderDue(open, at) ? addReminder(incident, state, at) : incident;
}

function countDown({ replicas }: SealState): number {
  return replicas.filter(({ state }) => state !== 'active' && state !== 'standby').length;
}

function changeOutcome(open: SealIncident, severity: Severity, { replicas }: SealState): string | undefined {
  if (severity === open.severity) return undefined;
  return severity === 'emergency' ? describeOutage(replicas) : servedAgain;
}

/** Minimum time between two mentions of the unseal key holders for emergencies in the same incident. */
const minMentionIntervalMs = 30 * 60_000;

function shouldMention(open: SealIncident, severity: Severity, at: number): boolean {
  if (severity !== 'emergency' || open.severity === 'emergency') return false;
  return Math.abs(at - Date.parse(open.mentionedAt ?? isoTime(0))) >= minMentionIntervalMs;
}

function isReminderDue({ remindAt, reminders }: SealIncident, at: number): boolean {
  const left = Date.parse(remindAt) - at;
  // More than the whole delay is left, so the clock was set back.
  return left <= 0 || left > reminderDelayMs(reminders);
}

/** A reminder mentions nobody, because the people mentioned earlier follow the thread. */
function addReminder(incident: SealIncident, state: SealState, at: number): SealIncident {
  const reminders = incident.reminders + 1;
  const age = describeAge(at - Date.parse(incident.since));
  const problem = describeProblem(state) || 'Vault has no leader';
  const progress = state.replicas.flatMap((replica) => {
    const shares = describeShares(replica);
    return shares === '' ? [] : [`${replica.name}: ${shares}`];
  });
  return addEntry(
    { ...incident, reminders, remindAt: isoTime(at + reminderDelayMs(reminders)) },
    {
      at: isoTime(at),
      words: `Not resolved after ${age}: ${problem}`.slice(0, 300),
      ...(progress.length === 0 ? {} : { line: `${progress.join('; ')}.`.slice(0, 300) }),
      state: incident.severity === 'emergency' ? 'failure' : 'warning',
      mention: false,
    },
  );
}

interface ReplicaStates {
  readonly replicas: readonly Pick<ObservedReplica, 'name' | 'state'>[];
}

const problemWords: readonly (readonly [ReplicaState, string, string])[] = [
  ['sealed', 'is sealed', 'are sealed'],
  ['uninitialised', 'is not initialised', 'are not initialised'],
  ['unreachable', 'can’t be reached', 'can’t be reached'],
];

/**
 * Returns text like `vault-0 and vault-1 are sealed, vault-2 can’t be reached`, or nothing if all nodes are unsealed.
 */
export function describeProblem({ replicas }: ReplicaStates): string {
  return problemWords
    .flatMap(([state, one, many]) => {
      const names = namesInState(replicas, state);
      return names.length === 0 ? [] : [`${joinNames(names)} ${names.length === 1 ? one : many}`];
    })
    .join(', ');
}

/** Returns text like `Vault is sealed: no secrets are served`, or undefined while a node is active. */
export function describeOutage(replicas: ReplicaStates['replicas']): string | undefined {
  const has = (state: ReplicaState): boolean => replicas.some((each) => each.state === state);
  if (has('active')) return undefined;
  if (mayBeActive(replicas)) return `Vault${has('standby') ? '’s leader' : ''} can’t be reached`;
  const problem = has('sealed') ? 'is sealed' : has('uninitialised') ? 'is not initialised' : 'has no leader';
  return `Vault ${problem}: no secrets are served`;
}

/** Describes the effect of an outage on the cluster. */
export function describeImpact(replicas: ReplicaStates['replicas']): string {
  const apps = 'Apps keep running with what they have.';
  return mayBeActive(replicas)
    ? `If External Secrets can’t reach it either, no secrets are served. ${apps}`
    : apps;
}

/** Whether Vault could have a leader, assuming that some nodes are only unreachable from the bot. */
function mayBeActive(replicas: ReplicaStates['replicas']): boolean {
  const hidden = namesInState(replicas, 'unreachable').length;
  const standby = namesInState(replicas, 'standby').length;
  return hidden > 0 && hidden + standby > replicas.length / 2;
}

function namesInState(replicas: ReplicaStates['replicas'], state: ReplicaState): readonly string[] {
  return replicas.filter((replica) => replica.state === state).map(({ name }) => name);
}

/** Returns text like `vault-1 is sealed: 1 of 3 shares given` or `vault-2 can’t be reached: refused the connection`. */
export function describeReplica({ name, state, unseal, why }: SeenReplica): string {
  if (state === 'unreachable') return `${name} can’t be reached${why === undefined ? '' : `: ${why}`}`;
  const progress = describeShares({ state, unseal });
  return `${name} is ${state === 'uninitialised' ? 'not initialised' : state}${progress && `: ${progress}`}`;
}

type SeenReplica = Pick<Replica, 'name' | 'state' | 'unseal' | 'why'>;

/** Returns text like `1 of 3 shares given`, or nothing unless the node is waiting for unseal keys. */
export function describeShares({ state, unseal }: Pick<Replica, 'state' | 'unseal'>): string {
  return unseal === undefined || state !== 'sealed'
    ? ''
    : `${unseal.given} of ${count(unseal.needed, 'share')} given`;
}

type UnsealableReplica = Pick<Replica, 'name' | 'state' | 'unsealKey'>;

/** Whether the node is waiting for unseal keys. A node with auto-unseal doesn't accept them. */
export function takesShares({ state, unsealKey }: UnsealableReplica): boolean {
  return state === 'sealed' && unsealKey === undefined;
}

/** Describes a failed auto-unseal, if the nodes use a KMS key or another Vault to unseal. */
export function autoUnsealLine(replicas: readonly UnsealableReplica[]): string | undefined {
  const unsealKey = replicas.some(takesShares)
    ? undefined
    : replicas.find((each) => each.unsealKey !== undefined)?.unsealKey;
  if (unsealKey === undefined) return undefined;
  // A node that can't use its key at startup exits, so it appears unreachable.
  const locked = joinNames([...namesInState(replicas, 'sealed'), ...namesInState(replicas, 'unreachable')]);
  return `Auto-unseal failed: ${locked} can’t use the ${unsealKey}. No key shares are needed.`;
}

function withDue(open: SealIncident, { due }: Observation): SealIncident {
  return due === undefined ? open : { ...open, due };
}

/**
 * The resync starts when Vault has a leader again, or when all nodes are healthy for the first time. It is abandoned
 * if the leader is lost.
 */
function withHealing(next: SealIncident, { before, state, at }: Transition): SealIncident {
  const { healing, ...rest } = next;
  if (state.leaderlessSince !== undefined) return rest;
  const hasLeaderAgain = before.leaderlessSince !== undefined;
  const shouldStartHealing = hasLeaderAgain || (healing === undefined && next.calmSince !== undefined);
  return shouldStartHealing && next.endedAt === undefined
    ? { ...next, healing: newHealing(isoTime(at)) }
    : next;
}

export const initialSealState: SealState = { last: 0, replicas: [], incidents: [] };

export const sealRecord = { role: 'incident-seals', schema: SealState, empty: initialSealState };

/** Records the progress of a resync, and adds its result to the thread. An abandoned resync is ignored. */
export function applyHealing(state: SealState, number: number, healing: Healing): SealState {
  return updateIncident(state, number, (incident) => {
    if (incident.healing?.since !== healing.since || incident.healing.endedAt !== undefined) return incident;
    const next = { ...incident, healing };
    const isQuiet = isNothingToHeal(healing) && incident.worst === 'warning';
    if (healing.endedAt === undefined || isQuiet) return next;
    return addRateLimitedEntry(next, {
      at: healing.endedAt,
      words: describeHealed(healing),
      state: isHealed(healing) ? 'success' : 'warning',
      mention: false,
    });
  });
}

/** The last answer of each node, and the number of unanswered polls since then. */
export interface PollHistory {
  readonly lastAnswers: Readonly<Record<string, Replica>>;
  readonly missedPolls: Readonly<Record<string, number>>;
}

export const emptyPollHistory: PollHistory = { lastAnswers: {}, missedPolls: {} };

export interface DebouncedReplicas {
  readonly history: PollHistory;
  readonly replicas: readonly Replica[];
  /** The names of nodes that have never answered this process. They keep their previous state. */
  readonly unconfirmed: readonly string[];
}

/** A single missed poll can be caused by a reset connection. */
const missedPollsUntilUnreachable = 2;

/**
 * An answer takes effect immediately, which matters most for `sealed`. A node counts as unreachable after two missed
 * polls. Until then it keeps its last state, or is `unconfirmed` if it has never answered.
 */
export function debounceReplicas(before: PollHistory, replicas: readonly Replica[]): DebouncedReplicas {
  const lastAnswers: Record<string, Replica> = {};
  const missedPolls: Record<string, number> = {};
  const debounced: Replica[] = [];
  const unconfirmed: string[] = [];
  for (const replica of replicas) {
    const { name } = replica;
    const isSilent = replica.state === 'unreachable';
    const last = isSilent ? before.lastAnswers[name] : replica;
    missedPolls[name] = isSilent ? (before.missedPolls[name] ?? 0) + 1 : 0;
    if (last !== undefined) lastAnswers[name] = last;
    const current = missedPolls[name] >= missedPollsUntilUnreachable ? replica : last;
    if (current === undefined) unconfirmed.push(name);
    else debounced.push(current);
  }
  return { history: { lastAnswers, missedPolls }, replicas: debounced, unconfirmed };
}

export interface HealingObservation {
  /** The names of the ExternalSecrets that still fail. */
  readonly failing: readonly string[];
  /** The names of the ExternalSecrets that were deleted. */
  readonly gone?: readonly string[];
  readonly failed: readonly Unhealed[];
  readonly stores?: string;
  /** When the resync finished, in ISO 8601. */
  readonly endedAt?: string | undefined;
}

/** An ExternalSecret that has failed once stays in `total`, and counts as live when it no longer fails. */
export function updateHealing(
  before: Healing,
  { failing, gone = [], failed, stores, endedAt }: HealingObservation,
): Healing {
  const existing = before.names.filter((name) => !gone.includes(name));
  const names = [...new Set([...existing, ...failing])];
  const total = Math.max(before.total - (before.names.length - existing.length), names.length);
  return {
    since: before.since,
    names: endedAt === undefined ? names.slice(0, maxStored.names) : [],
    total,
    live: total - failing.length,
    failed: failed.slice(0, maxStored.failed).map(({ name, why }) => ({ name, why: why.slice(0, 300) })),
    ...(stores === undefined ? {} : { stores: stores.slice(0, 300) }),
    ...(endedAt === undefined ? {} : { endedAt }),
  };
}

/** Lists the stores and ExternalSecrets that still fail, with reasons. */
export function unhealedLines({ total, live, failed, stores }: Healing): readonly string[] {
  const rest = total - live - failed.length;
  return [
    ...(stores === undefined ? [] : [`Not Ready: ${stores}.`]),
    ...failed.map(({ name, why }) => `${name}: ${why}`),
    ...(rest > 0 ? [`and ${rest} more`] : []),
  ];
}

/** Returns text like `14 of 14 ExternalSecrets Ready, 38 s after the unseal`. */
export function describeHealed({ total, live, since, endedAt = since }: Healing): string {
  const after = `${describeDuration(Date.parse(endedAt) - Date.parse(since))} after the unseal`;
  if (total === 0) return `No ExternalSecret failed meanwhile, as seen ${after}`;
  return `${live} of ${count(total, 'ExternalSecret')} Ready, ${after}`;
}

export function describeHealing({ total, live, stores }: Healing): string {
  if (stores !== undefined)
    return `External Secrets hasn’t reconnected yet, which takes up to a few minutes: ${stores}. There is nothing to do meanwhile.`;
  if (total === 0) return 'The bot looks for ExternalSecrets that failed meanwhile, and syncs them.';
  return `Syncing what failed meanwhile: ${live} of ${count(total, 'ExternalSecret')} Ready again.`;
}

/** Returns the end of a title, like `home/paperless still fails`. */
export function unhealedTitle({ total, live, failed }: Healing): string {
  const open = total - live;
  if (open === 0) return 'a secret store is not Ready';
  const [first] = failed;
  return open === 1 && first !== undefined
    ? `${first.name} still fails`
    : `${count(open, 'ExternalSecret')} still ${plural(open, 'fails', 'fail')}`;
}

export function newHealing(since: string): Healing {
  return { since, names: [], total: 0, live: 0, failed: [] };
}

export function isNothingToHeal({ total, stores }: Healing): boolean {
  return total === 0 && stores === undefined;
}

export function isHealed({ total, live, stores }: Healing): boolean {
  return live === total && stores === undefined;
}
