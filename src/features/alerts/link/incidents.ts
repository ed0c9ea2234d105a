/**
 * The state machine for incidents about one link on a value's way to its Secret: a part of External Secrets, a store, or
 * Vault's certificate.
 */

import { z } from 'zod';
import { SyncProblem, terminationMs } from '../../../core/ports/sync-health.ts';
import {
  addRateLimitedEntry,
  calmTimes,
  earliest,
  type IncidentRules,
  incidentFields,
  isoTime,
  newIncident,
  shortText,
  timestamp,
} from '../../../workflows/health/incident.ts';

export const maxLinkIncidents = 50;

const CertificateExpiry = z.strictObject({
  code: z.literal('certificate-expiring'),
  /** The Vault's name, if there are several. */
  vault: z.string().max(63).optional(),
  host: z.string().max(253),
  expiresAt: timestamp,
  isAuthority: z.boolean(),
});

/** The bot's caches aren't current, so it can't see whether values are delivered. */
const Unwatched = z.strictObject({ code: z.literal('unwatched'), why: shortText });

const BrokenLink = z.strictObject({
  /** Identifies the link. One link has one open incident. */
  part: z.string().max(420),
  problem: z.discriminatedUnion('code', [...SyncProblem.options, CertificateExpiry, Unwatched]),
  /** The number of affected ExternalSecrets, and the first few of their names. */
  total: z.int().min(0),
  names: z.array(z.string().max(320)).max(5),
  /** An affected ExternalSecret that wasn't failing, so that its sync can show that the controller works again. */
  toSync: z.string().max(320).optional(),
  /** The number of further SecretStores that aren't Ready, and log in the same way. */
  otherStores: z.int().min(1).optional(),
  /** `SyncHealth.lastRefresh` while the controller was down. A later refresh shows that it works again. */
  lastRefresh: z.number().optional(),
});

export type BrokenLink = z.infer<typeof BrokenLink>;

const LinkIncident = z.strictObject({
  ...incidentFields,
  link: BrokenLink,
  /** Since when the problem has been gone, if nothing showed at first that values are delivered again. */
  unprovenSince: timestamp.optional(),
  /** When the link was seen to work again. The incident ends once it has done so for `stableMs`. */
  calmSince: timestamp.optional(),
  /** True if the incident ended because the link is no longer in use. */
  removed: z.boolean().optional(),
});

export type LinkIncident = z.infer<typeof LinkIncident>;

const LinkIncidents = z.strictObject({
  last: z.int().min(0),
  /** The incidents that are open or not fully published, oldest first. */
  incidents: z.array(LinkIncident).max(maxLinkIncidents),
});

export type LinkIncidents = z.infer<typeof LinkIncidents>;

const empty: LinkIncidents = { last: 0, incidents: [] };

export const linkRecord = { name: 'incident-links', schema: LinkIncidents, empty };

/** What is known about a link that isn't seen to be broken. `unknown` leaves its incident as it is. */
export type LinkVerdict = 'working' | 'unproven' | 'unknown' | 'removed';

export interface LinkObservation {
  readonly broken: readonly BrokenLink[];
  judge(incident: LinkIncident): LinkVerdict;
}

export interface LinkRules extends IncidentRules {
  /** The title of a thread reply. */
  readonly describe: (link: BrokenLink, state: 'broken' | 'working') => string;
}

export interface TimedObservation extends LinkObservation {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly sightings: Sightings;
}

/** When each part was first and last seen to be broken. Kept only in memory. */
export type Sightings = ReadonlyMap<string, { readonly since: number; readonly last: number }>;

/** A pod in a crash loop is available for a moment each time, so a short gap doesn't restart the wait. */
export function addSightings(
  before: Sightings | undefined,
  { broken, at }: Pick<TimedObservation, 'broken' | 'at'>,
  { graceMs }: IncidentRules,
): Sightings {
  const next = new Map([...(before ?? [])].filter(([, { last }]) => at - last <= graceMs / 2));
  for (const { part } of broken)
    next.set(part, { since: Math.min(before?.get(part)?.since ?? at, at), last: at });
  return next;
}

/** Returns the incidents that have no all-clear yet. */
export function unresolvedLinks({ incidents }: LinkIncidents): readonly LinkIncident[] {
  return incidents.filter(({ calmSince, endedAt }) => !calmSince && !endedAt);
}

/** Returns the state after a check. A problem that returns before its incident has ended belongs to that incident. */
export function updateLinks(before: LinkIncidents, seen: TimedObservation, rules: LinkRules): LinkIncidents {
  const open = new Set(before.incidents.filter(({ endedAt }) => !endedAt).map(({ link }) => link.part));
  const sinceOf = ({ part }: BrokenLink): number => seen.sightings.get(part)?.since ?? seen.at;
  const opened = seen.broken
    .filter((link) => !open.has(link.part) && seen.at - sinceOf(link) >= rules.graceMs)
    .slice(0, maxLinkIncidents - before.incidents.length)
    .map((link, index) => ({ ...newIncident(before.last + 1 + index, sinceOf(link)), link }));
  const incidents = before.incidents.map((each) => (each.endedAt ? each : updateOpen(each, seen, rules)));
  return { last: before.last + opened.length, incidents: [...incidents, ...opened] };
}

function hasSpread({ otherStores: before = 0 }: BrokenLink, { otherStores: now = 0 }: BrokenLink): boolean {
  return now > before;
}

/** How long a new pod of the controller may sync before its Deployment counts it as available. */
const startupMs = 30_000;

/**
 * Whether the latest refresh comes from a pod that is catching up, or about to become available. It then remains evidence
 * for the all-clear, because the next refresh can be an hour away. A refresh by a pod that may be stopping proves nothing.
 */
function isRecovering(open: LinkIncident, { problem, lastRefresh = 0 }: BrokenLink, at: number): boolean {
  if (open.calmSince || open.unprovenSince || at - lastRefresh > startupMs) return false;
  if (problem.code !== 'controller-down') return problem.code === 'overdue';
  const isOldPodGone = lastRefresh > Date.parse(open.since) + terminationMs;
  return open.link.problem.code === 'controller-down' && !problem.deployment.isScaledDown && isOldPodGone;
}

function updateOpen(open: LinkIncident, seen: TimedObservation, rules: LinkRules): LinkIncident {
  const at = isoTime(seen.at);
  const { calmSince, unprovenSince, ...rest } = open;
  const broken = seen.broken.find(({ part }) => part === open.link.part);
  if (broken !== undefined) {
    const link = isRecovering(open, broken, seen.at)
      ? { ...broken, lastRefresh: open.link.lastRefresh }
      : broken;
    if (calmSince === undefined && !hasSpread(open.link, link)) return { ...rest, link };
    const title = rules.describe(link, 'broken').slice(0, 300);
    return addRateLimitedEntry({ ...rest, link }, { at, title, state: 'warning', mention: false });
  }
  const verdict = seen.judge(open);
  if (verdict === 'unknown') return open;
  if (calmSince !== undefined) return { ...open, ...calmTimes(calmSince, seen.at, rules.stableMs) };
  if (verdict === 'removed') return { ...rest, removed: true, endedAt: at };
  if (verdict === 'unproven') return { ...rest, unprovenSince: earliest(unprovenSince, at) };
  const title = rules.describe(open.link, 'working').slice(0, 300);
  return addRateLimitedEntry({ ...open, calmSince: at }, { at, title, state: 'success', mention: false });
}
