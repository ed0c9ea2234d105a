/**
 * The state machine for incidents about Vault and its nodes, as pure functions from one state to the
 * next.
 */

import type { Replica } from '../../../core/ports/vault.ts';
import { describeFault, isAccessFault, isLockout } from '../../../core/ports/vault-health.ts';
import { describeAge } from '../../../core/time.ts';
import {
  addEntry,
  addRateLimitedEntry,
  type Entry,
  earliest,
  type IncidentRules,
  isoTime,
  newIncident,
  updateIncident,
} from '../../../workflows/health/incident.ts';
import {
  findOpenIncident,
  isUnstable,
  isWorking,
  ObservedReplica,
  SealIncident,
  SealState,
  SecretsDue,
} from '../../../workflows/health/seal-state.ts';
import {
  describeChange,
  describeOutage,
  describeProblem,
  describeShares,
  servedAgain,
} from '../../../workflows/health/wording.ts';
import { maxShortMs } from '../restart/observe.ts';
import { newResync } from '../resync/progress.ts';
import type { ServiceEvidence } from './evidence.ts';
import { isRoutine, mayAwaitUnsealer } from './routine.ts';

/** The result of one poll, with the nodes from `debounceReplicas`. */
export interface Observation {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly replicas: readonly Replica[];
  /** The names of nodes that haven't answered yet. They keep their previous state. */
  readonly unconfirmed?: readonly string[];
  /** How long the unreachable nodes have been silent. */
  readonly silentMs?: number;
  /** The nodes that went down so recently that this may be a short restart. */
  readonly brieflyDown?: readonly string[];
  /** True if Vault hasn't been seen healthy yet, so a problem may have begun long ago. */
  readonly found?: boolean;
  readonly due?: SecretsDue;
  /** Whether Vault serves requests. Default: it does if a node is active. */
  readonly evidence?: ServiceEvidence;
}

interface SealRules extends Pick<IncidentRules, 'stableMs'> {
  /** The nodes that have a warning because they keep restarting. */
  readonly looping?: readonly string[];
}

interface Transition {
  readonly open: SealIncident;
  readonly before: SealState;
  readonly state: SealState;
  readonly at: number;
  /** The nodes in a restart loop that are down. */
  readonly looping: readonly ObservedReplica[];
}

/**
 * Returns the state after a poll. An incident opens when something is wrong, and ends when all nodes have been
 * healthy for a while. A problem that returns before then belongs to the same incident.
 */
export function updateSeals(before: SealState, observation: Observation, rules: SealRules): SealState {
  const observed = observeVault(before, observation);
  if (observed.replicas.length === 0) return before;
  // A lockout is an emergency already, so an election would at once count as an outage for everyone.
  if (isLockout(before.fault) && isElecting(observed, observation.at))
    return { ...before, leaderlessSince: observed.leaderlessSince };
  const looping = observed.replicas.filter(
    (node) => rules.looping?.includes(node.name) && mayAwaitUnsealer(node),
  );
  const excused = looping.filter((node) => isBrieflyDown(node, observation)).map(({ name }) => name);
  const state = excused.length > 0 ? endRecovered(observed, observation.at) : observed;
  const open = findOpenIncident(state);
  const severity = severityOf(before, state, observation.at);
  if (open === undefined) {
    const isQuiet = severity === undefined || isRoutine(state, observation.at, excused);
    return isQuiet ? state : startIncident(state, severity, observation, looping);
  }
  return updateOpen({ open, before, state, at: observation.at, looping }, severity, observation, rules);
}

function updateOpen(
  transition: Transition,
  severity: Severity | undefined,
  observation: Observation,
  rules: SealRules,
): SealState {
  const { open, before, state } = transition;
  // An active node is no proof of a recovery. The evidence follows within seconds.
  if (observation.evidence === 'unknown' && isImprovement(open, severity)) return before;
  const next =
    severity === undefined
      ? updateRecovering(transition, rules)
      : updateOngoing({ ...transition, open: withDue(open, observation) }, severity);
  return { ...state, incidents: [...state.incidents.slice(0, -1), withResync(next, transition)] };
}

/** The stored time counts too, so that each new leader doesn't wait again before it reports a sealed standby. */
function isBrieflyDown({ name, downSince }: ObservedReplica, { at, brieflyDown = [] }: Observation): boolean {
  return brieflyDown.includes(name) && at - Date.parse(downSince ?? '') < maxShortMs;
}

/**
 * A loop would keep one incident open for ever, and a lasting seal would only be one more reply in its thread. An
 * incident whose resync hasn't finished stays open, because nothing updates its message after it has ended.
 */
function endRecovered(state: SealState, at: number): SealState {
  const open = findOpenIncident(state);
  return open?.calmSince && open.resync?.endedAt
    ? updateIncident(state, open.number, () => ({ ...open, endedAt: isoTime(at) }))
    : state;
}

function isImprovement(open: SealIncident, severity: Severity | undefined): boolean {
  return open.severity === 'emergency' ? severity !== 'emergency' : severity === undefined && !open.calmSince;
}

function observeVault(before: SealState, observation: Observation): SealState {
  const at = isoTime(observation.at);
  const unconfirmed = before.replicas.filter(({ name }) => observation.unconfirmed?.includes(name));
  const replicas = [
    ...observation.replicas.map((replica) => observeReplica(before, replica, at)),
    ...unconfirmed,
  ].toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  const { leaderlessSince, fault: known, ...rest } = before;
  if (!replicas.some(({ state }) => state === 'active'))
    return { ...rest, replicas, leaderlessSince: earliest(leaderlessSince, at) };
  const { evidence = 'working' } = observation;
  if (evidence === 'working') return { ...rest, replicas };
  if (evidence === 'unknown') return { ...rest, replicas, ...(known && { fault: known }) };
  const isSameOutage = isAccessFault(known) === isAccessFault(evidence);
  const since = earliest(isSameOutage ? known?.since : undefined, evidence.since);
  return { ...rest, replicas, fault: { ...evidence, since } };
}

function observeReplica({ replicas }: SealState, replica: Replica, at: string): ObservedReplica {
  const { name, state, unseal, unsealKey } = replica;
  const before = replicas.find((each) => each.name === name);
  // Keep the last known auto-unseal key. A node that can't reach that key doesn't start, and so can't report which key
  // it uses.
  const key = state === 'unreachable' ? (unsealKey ?? before?.unsealKey) : unsealKey;
  return {
    name,
    state,
    since: before?.state === state ? before.since : at,
    unseal,
    unsealKey: key,
    ...downtimeOf(replica, before, at),
    ...causesOf(replica),
  };
}

function causesOf({ sealedNamespace, why, ...replica }: Replica): Partial<ObservedReplica> {
  const { isMigrating, isRemoved, isCutOff, certificate, certificateNames, needsTls, isProxyError } = replica;
  const causes = { isMigrating, isRemoved, isCutOff, certificate, certificateNames, needsTls, isProxyError };
  return {
    ...Object.fromEntries(Object.entries(causes).filter(([, value]) => Boolean(value))),
    ...(sealedNamespace === undefined ? {} : { sealedNamespace: sealedNamespace.slice(0, 300) }),
    ...(why === undefined ? {} : { why: why.slice(0, 300) }),
  };
}

function downtimeOf(
  replica: Replica,
  before: ObservedReplica | undefined,
  at: string,
): Pick<ObservedReplica, 'downSince'> {
  if (isWorking(replica)) return {};
  const known = before === undefined || isWorking(before) ? undefined : (before.downSince ?? before.since);
  return { downSince: earliest(known, at) };
}

type Severity = SealIncident['severity'];

/**
 * How long Vault may have no leader before that is an emergency. Raft takes a few seconds to elect a leader, which
 * isn't worth waking anyone for.
 */
const electionMs = 10_000;

/** Whether Vault has only just lost its leader, and has the quorum to elect another. */
function isElecting({ replicas, leaderlessSince }: SealState, at: number): boolean {
  if (leaderlessSince === undefined) return false;
  const unsealed = replicas.filter(({ state }) => state === 'standby').length;
  return unsealed > replicas.length / 2 && at - Date.parse(leaderlessSince) < electionMs;
}

function severityOf(before: SealState, state: SealState, at: number): Severity | undefined {
  const { replicas, leaderlessSince, fault } = state;
  if (fault !== undefined) return 'emergency';
  const allWork = replicas.every(isWorking);
  if (leaderlessSince === undefined) return allWork ? undefined : 'warning';
  // After an outage, Vault stays down until it has a leader.
  if (!isElecting(state, at) || findOpenIncident(before)?.severity === 'emergency') return 'emergency';
  // If all nodes are unsealed, ignore the first poll that finds no leader: it may have run in the middle of a leader
  // change. An open warning stays open, because a poll without a leader doesn't show a recovery.
  return allWork && isHealthy(before) ? undefined : 'warning';
}

function worstOf(before: Severity, { fault }: SealState, severity: Severity): Severity {
  return severity === 'emergency' && !isLockout(fault) ? 'emergency' : before;
}

function isHealthy(state: SealState): boolean {
  const open = findOpenIncident(state);
  return state.leaderlessSince === undefined && (open === undefined || open.calmSince !== undefined);
}

function startIncident(
  state: SealState,
  severity: Severity,
  { at, due, found = false, silentMs = 0 }: Observation,
  looping: readonly ObservedReplica[],
): SealState {
  // The resync must also cover what failed while the alert was held back.
  const since = looping.reduce((first, { downSince }) => earliest(downSince, first), isoTime(at - silentMs));
  const incident: SealIncident = {
    ...newIncident(state.last + 1, Date.parse(state.fault?.since ?? since)),
    severity,
    worst: worstOf('warning', state, severity),
    reminders: 0,
    remindAt: isoTime(at + reminderDelayMs(0)),
    ...(severity === 'emergency' ? { mentionedAt: isoTime(at) } : {}),
    ...(found ? { found } : {}),
    ...(state.fault?.cause === 'login-refused' && { hadFault: true }),
    ...(due === undefined ? {} : { due }),
  };
  return { ...state, last: incident.number, incidents: [...state.incidents.slice(-19), incident] };
}

/** The delay before each reminder. The last one repeats. */
const reminderDelaysMs = [10, 30, 60, 120].map((minutes) => minutes * 60_000);

function reminderDelayMs(reminders: number): number {
  return reminderDelaysMs[Math.min(reminders, reminderDelaysMs.length - 1)] ?? 0;
}

/**
 * How much longer an incident stays open while its resync hasn't finished. The resync needs the API server, which may
 * be unavailable too.
 */
const resyncGraceMs = 15 * 60_000;

function updateRecovering({ open, before, state, at }: Transition, { stableMs }: SealRules): SealIncident {
  const since = earliest(open.calmSince, isoTime(at));
  const outcome = open.severity === 'emergency' ? describeReturn(before) : 'All Vault nodes are up again';
  const change = describeChange(before, state, open.calmSince === undefined ? outcome : undefined);
  const changed = change === undefined ? open : addRecovery(open, { at: isoTime(at), ...change });
  const next = { ...changed, severity: 'warning' as const, calmSince: since };
  const awaitsResync =
    open.resync?.endedAt === undefined && at - Date.parse(since) < stableMs + resyncGraceMs;
  if (at - Date.parse(since) < stableMs || awaitsResync) return next;
  const ended = { ...next, endedAt: isoTime(at) };
  const title = `Vault has stayed up for ${describeAge(at - Date.parse(since))}`;
  return isUnstable(open) ? addRecovery(ended, { at: isoTime(at), title }) : ended;
}

/** The people who were mentioned get their all-clear, however busy the thread has been. */
function addRecovery(open: SealIncident, change: Pick<Entry, 'at' | 'title' | 'line'>): SealIncident {
  const entry = { ...change, state: isUnstable(open) ? 'warning' : 'success', mention: false } as const;
  if (isUnstable(open) || open.mentionedAt === undefined || isCleared(open))
    return addRateLimitedEntry(open, entry);
  return addEntry({ ...open, changes: open.changes + 1, clearedAt: change.at }, entry);
}

/** Whether the last that the key holders have heard is an all-clear. */
function isCleared({ clearedAt = '', mentionedAt }: SealIncident): boolean {
  return mentionedAt !== undefined && clearedAt > mentionedAt;
}

function updateOngoing(transition: Transition, severity: Severity): SealIncident {
  const { open, before, state, at } = transition;
  const incident: SealIncident = {
    ...open,
    severity,
    worst: worstOf(open.worst, state, severity),
    ...(state.fault?.cause === 'login-refused' && { hadFault: true }),
    ...(isRelapse(open, severity) && { relapses: (open.relapses ?? 0) + 1 }),
  };
  delete incident.calmSince;
  const change = describeChange(before, state, changeOutcome(transition, severity));
  const isBetter = countDownNodes(state) < countDownNodes(before);
  const entryState = severity === 'emergency' && !isBetter ? 'failure' : 'warning';
  if (change !== undefined)
    return addRateLimitedEntry(incident, {
      at: isoTime(at),
      ...change,
      state: entryState,
      mention: shouldMention(transition, severity),
    });
  return isReminderDue(open, at) ? addReminder(incident, state, at) : incident;
}

function describeReturn({ fault }: SealState): string {
  if (fault?.cause === 'policy-denied') return 'Chatelaine can access secrets in Vault again';
  return isAccessFault(fault) ? 'Chatelaine can log in to Vault again' : servedAgain;
}

function countDownNodes({ replicas }: SealState): number {
  return replicas.filter((node) => !isWorking(node)).length;
}

/** Whether a restart in a loop has turned into a lasting outage, for which nobody has been mentioned. */
function isNewLastingOutage({ open, looping, at }: Transition, severity: Severity): boolean {
  const isNew = ({ downSince = isoTime(at) }: ObservedReplica): boolean =>
    at - Date.parse(downSince) >= maxShortMs && (open.mentionedAt ?? '') < downSince;
  return severity === 'emergency' && looping.some(isNew);
}

function changeOutcome(transition: Transition, severity: Severity): string | undefined {
  const { open, before, state } = transition;
  const isSame = severity === open.severity && state.fault?.cause === before.fault?.cause;
  if (isSame && !isNewLastingOutage(transition, severity)) return undefined;
  return severity === 'emergency' ? describeOutage(state.replicas, state.fault) : describeReturn(before);
}

function isRelapse(open: SealIncident, severity: Severity): boolean {
  return severity === 'emergency' && open.severity !== 'emergency' && isCleared(open);
}

/** Minimum time between two mentions of the unseal key holders, unless they have had an all-clear in between. */
const minMentionIntervalMs = 30 * 60_000;

function shouldMention(transition: Transition, severity: Severity): boolean {
  if (isNewLastingOutage(transition, severity) || isRelapse(transition.open, severity)) return true;
  const { open, before, state, at } = transition;
  // Vault serves nobody for the first time. That happens once in an incident, so it needs no limit.
  if (worstOf(open.worst, state, severity) !== open.worst) return true;
  const wasServing =
    open.severity !== 'emergency' || (isAccessFault(before.fault) && !isAccessFault(state.fault));
  if (severity !== 'emergency' || !wasServing) return false;
  return Math.abs(at - Date.parse(open.mentionedAt ?? isoTime(0))) >= minMentionIntervalMs;
}

function isReminderDue({ remindAt, reminders }: SealIncident, at: number): boolean {
  const left = Date.parse(remindAt) - at;
  // If more than the whole delay is left, the clock was set back. The reminder then counts as due.
  return left <= 0 || left > reminderDelayMs(reminders);
}

/**
 * Queues a thread reply that says that the incident is still unresolved. It mentions nobody, because Slack already
 * notifies the people who were mentioned earlier in the same thread.
 */
function addReminder(incident: SealIncident, state: SealState, at: number): SealIncident {
  const reminders = incident.reminders + 1;
  const age = describeAge(at - Date.parse(incident.since));
  const problem = state.fault ? describeFault(state.fault) : describeProblem(state) || 'Vault has no leader';
  const progress = state.replicas.flatMap((replica) => {
    const shares = describeShares(replica);
    return shares === '' ? [] : [`${replica.name}: ${shares}`];
  });
  return addEntry(
    { ...incident, reminders, remindAt: isoTime(at + reminderDelayMs(reminders)) },
    {
      at: isoTime(at),
      title: `Still not resolved after ${age}: ${problem}`.slice(0, 300),
      ...(progress.length === 0 ? {} : { line: `${progress.join('; ')}.`.slice(0, 300) }),
      state: incident.severity === 'emergency' ? 'failure' : 'warning',
      mention: false,
    },
  );
}

function withDue(open: SealIncident, { due }: Observation): SealIncident {
  return due === undefined ? open : { ...open, due };
}

/**
 * Starts or abandons the incident's resync of failed ExternalSecrets. The resync starts when Vault works again, or when all
 * nodes are healthy and no resync has started yet. It is abandoned if Vault stops serving requests.
 */
function withResync(next: SealIncident, { before, state, at }: Transition): SealIncident {
  const { resync, ...rest } = next;
  // External Secrets may still be able to log in if the bot can't.
  if (state.leaderlessSince !== undefined || (state.fault && !isAccessFault(state.fault))) return rest;
  const isBack = before.leaderlessSince !== undefined || (before.fault !== undefined && !state.fault);
  const shouldResync = isBack || (resync === undefined && next.calmSince !== undefined);
  return shouldResync && next.endedAt === undefined ? { ...next, resync: newResync(isoTime(at)) } : next;
}
