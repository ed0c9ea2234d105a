/** Decides which messages about first values should be open. It does no I/O. */

import { closeSurvey, type WorkSurvey } from '../../../core/evidence.ts';
import { type KeyName, namespaceOf } from '../../../core/names/names.ts';
import { isoTime, newIncident } from '../../../workflows/health/incident.ts';
import { atOnceMs } from '../apps.ts';
import type { Offer } from '../offer/offer.ts';
import { messageLimits, type OfferMessage, type OfferMessages } from './record.ts';

export interface WaitingApp {
  readonly members: readonly string[];
  /** When it began to fail, in milliseconds. */
  readonly since: number;
  /** `complete`: Vault has every key. `refused`: the app needs an ordinary alert. Absent if it wasn't looked up. */
  readonly offer?: Offer | 'complete' | 'refused' | undefined;
  /** Whether many apps began to fail together with it. */
  readonly isInCrowd: boolean;
  /** Whether a message about it may be posted now. */
  readonly isDue: boolean;
}

export interface SeenApps {
  readonly at: number;
  readonly apps: readonly WaitingApp[];
  /** Whether an ExternalSecret still exists, and still hasn't synced. */
  readonly isUnsynced: (name: string) => boolean;
  /** Whether an operation now shows its card in the message. */
  readonly isTaken: (message: OfferMessage) => boolean;
  /** By the message's number, for those that `seemsProvided`. */
  readonly surveys: ReadonlyMap<number, WorkSurvey<KeyName>>;
  readonly hasLostData: boolean;
}

/** Long enough for a person's Vault command, and for External Secrets to try again. */
const quietMs = 75 * 60_000;

export function updateMessages(before: OfferMessages, seen: SeenApps): OfferMessages {
  const { at, isUnsynced, isTaken } = seen;
  const { taken = [], own = [] } = Object.groupBy(before.incidents, (each) =>
    isTaken(each) ? 'taken' : 'own',
  );
  const kept = own.map((each) => (each.endedAt === undefined ? refresh(each, seen) : each));
  const provided = kept.filter((each, index) => hasValues(each) && !hasValues(own[index]));
  const quiet = [
    ...before.quiet.filter(({ until }) => Date.parse(until) > at),
    ...[...taken, ...provided].flatMap(({ members }) =>
      members.map((name) => ({ name, until: isoTime(at + quietMs) })),
    ),
  ];
  const state = {
    last: before.last,
    incidents: kept,
    quiet: quiet.filter(({ name }) => isUnsynced(name)).slice(-messageLimits.members),
    recent: before.recent.filter(({ until }) => Date.parse(until) > at),
  };
  // An app may have synced during the lookups.
  const waiting = { ...seen, apps: seen.apps.filter(({ members }) => members.some(isUnsynced)) };
  return seen.hasLostData ? state : withNewOffers(withSummary(state, waiting), waiting);
}

function hasValues(message: OfferMessage | undefined): boolean {
  return message?.withdrawn === 'provided' || message?.lacking !== undefined;
}

/** Whether the bot has nothing left to offer. That doesn't show that nothing is missing. */
export function seemsProvided(
  { members, crowd }: OfferMessage,
  { apps, isUnsynced }: Pick<SeenApps, 'apps' | 'isUnsynced'>,
): boolean {
  const isComplete = (name: string): boolean =>
    crowd === undefined && apps.some((app) => app.offer === 'complete' && app.members.includes(name));
  return members.filter(isUnsynced).every(isComplete);
}

function refresh(message: OfferMessage, seen: SeenApps): OfferMessage {
  const { at, apps, isUnsynced, surveys, hasLostData } = seen;
  const { withdrawn: _withdrawn, lacking: _lacking, ...open } = message;
  const members = message.members.filter(isUnsynced);
  const own = apps.filter((app) => app.members.some((name) => members.includes(name)));
  const end = (withdrawn: OfferMessage['withdrawn']): OfferMessage => ({
    ...open,
    members,
    withdrawn,
    endedAt: isoTime(at),
  });
  const survey = surveys.get(message.number);
  if (survey !== undefined)
    return closeSurvey(survey) ? end('provided') : { ...open, withdrawn: 'suspended', lacking: survey.found };
  if (message.crowd !== undefined)
    return { ...open, members, crowd: { ...message.crowd, apps: own.length || message.crowd.apps } };
  if (hasLostData) return { ...open, withdrawn: 'suspended' };
  const app = own.find(({ offer }) => offer !== 'complete');
  if (app?.offer === undefined || app.offer === 'complete') return message;
  if (app.offer === 'refused') return end('suspended');
  return { ...open, members: [...app.members], offer: app.offer };
}

export function isOpenMessage({ endedAt }: OfferMessage): boolean {
  return endedAt === undefined;
}

export function isOpenSummary(message: OfferMessage): boolean {
  return isOpenMessage(message) && message.crowd !== undefined;
}

function lastSinceOf(summary: OfferMessage | undefined): number {
  return Date.parse(summary?.crowd?.lastSince ?? '') || 0;
}

/** The ExternalSecrets that need no alert. */
export function coveredNames({ incidents, quiet }: OfferMessages): ReadonlySet<string> {
  const open = incidents.filter((each) => isOpenMessage(each) && each.withdrawn === undefined);
  return new Set([...open.flatMap(({ members }) => members), ...quiet.map(({ name }) => name)]);
}

/** An app stays in the summary until it syncs, so that the last few after a restore aren't offered new values. */
function withSummary(state: OfferMessages, { at, apps }: SeenApps): OfferMessages {
  const summary = state.incidents.find(isOpenSummary);
  const [known, quiet] = [new Set(summary?.members), new Set(state.quiet.map(({ name }) => name))];
  const lastSince = lastSinceOf(summary);
  const joining = apps.filter(
    ({ members, since, isInCrowd, offer }) =>
      offer !== 'complete' &&
      offer !== 'refused' &&
      (isInCrowd || (summary !== undefined && Math.abs(since - lastSince) <= atOnceMs)) &&
      !members.every((name) => known.has(name) || quiet.has(name)),
  );
  // Only Vault itself can show that the values are missing.
  const isConfirmed =
    summary !== undefined || joining.some(({ isDue, offer }) => isDue && offer !== undefined);
  if (joining.length === 0 || !isConfirmed) return state;
  const members = new Set([...known, ...joining.flatMap((each) => each.members)]);
  const starts = joining.flatMap(({ since, isInCrowd }) => (isInCrowd ? since : []));
  const crowd = {
    apps: apps.filter((app) => app.members.some((name) => members.has(name))).length,
    lastSince: isoTime(Math.max(lastSince, ...starts)),
  };
  // A later crowd needs a new message, because an edit notifies nobody.
  const continued = starts.some((since) => since > lastSince + atOnceMs) ? undefined : summary;
  const next = {
    ...(continued ?? newIncident(state.last + 1, at)),
    members: [...members].slice(0, messageLimits.members),
    crowd,
  };
  const others = state.incidents
    .filter((each) => each !== continued)
    .map(
      (each): OfferMessage =>
        isOpenMessage(each) && each.members.some((name) => members.has(name))
          ? { ...each, withdrawn: 'summarised', endedAt: isoTime(at) }
          : each,
    );
  return { ...state, last: Math.max(state.last, next.number), incidents: [...others, next] };
}

/** Threat: a tenant floods the channel with ExternalSecrets. Those beyond the limits share the ordinary alert. */
function withNewOffers(before: OfferMessages, { at, apps }: SeenApps): OfferMessages {
  let state = before;
  for (const { members, offer, isDue, isInCrowd } of apps) {
    if (!isDue || isInCrowd || typeof offer !== 'object') continue;
    const open = state.incidents.filter(isOpenMessage);
    const isNeighbour = (name: string): boolean => namespaceOf(name) === namespaceOf(offer.target);
    const covered = coveredNames(state);
    const hasRoom =
      open.length < messageLimits.open &&
      open.filter((each) => each.offer && isNeighbour(each.offer.target)).length <
        messageLimits.perNamespace &&
      state.recent.filter(({ name }) => isNeighbour(name)).length < messageLimits.perNamespaceAndHour;
    if (!hasRoom || members.some((name) => covered.has(name))) continue;
    const message = { ...newIncident(state.last + 1, at), members: [...members], offer };
    const recent = [...state.recent, { name: offer.target, until: isoTime(at + 3_600_000) }].slice(
      -messageLimits.recent,
    );
    state = { ...state, last: message.number, incidents: [...state.incidents, message], recent };
  }
  return state;
}
