/** Tracks the progress of the resync after an unseal, as pure functions. */

import { addRateLimitedEntry, updateIncident } from '../../../workflows/health/incident.ts';
import {
  FailedResync,
  isUnstable,
  Resync,
  resyncStorageLimits,
  type SealIncident,
  SealState,
} from '../../../workflows/health/seal-state.ts';
import { describeResyncResult } from './wording.ts';

/**
 * Records the progress of a resync in its incident, and queues a Slack thread reply with the result once the resync
 * ends. Ignores a resync that the incident has abandoned, for example because Vault was sealed again.
 */
export function applyResync(state: SealState, number: number, resync: Resync): SealState {
  return updateIncident(state, number, (incident) => {
    if (incident.resync?.since !== resync.since || incident.resync.endedAt !== undefined) return incident;
    const next = { ...incident, resync };
    if (resync.endedAt === undefined || !hasNews(incident, resync)) return next;
    return addRateLimitedEntry(next, {
      at: resync.endedAt,
      title: describeResyncResult(resync),
      state: isFullyResynced(resync) && !isUnstable(incident) ? 'success' : 'warning',
      mention: false,
    });
  });
}

export function hasNews(incident: SealIncident, resync: Resync): boolean {
  return !isNothingToResync(resync) || saysNothingFailed(incident, resync);
}

/** That nothing needed a resync is only worth saying after an outage, and would mislead while others fail. */
export function saysNothingFailed({ worst }: SealIncident, resync: Resync): boolean {
  return isNothingToResync(resync) && worst === 'emergency' && resync.names.length === 0;
}

/** What still fails after a resync has ended. */
export interface Leftovers {
  /** The names of the ExternalSecrets that only this incident explains. */
  readonly victims: readonly string[];
  /** The names of those that have an alert or a cause of their own. */
  readonly others: readonly string[];
  readonly hasFailedStores: boolean;
}

/**
 * Follows what the resync left failing, until it has recovered or has an alert of its own. If all of it recovers, the
 * thread gets a reply. An incident can outlast its resync by days, so later failures take back that nothing failed.
 */
export function applyLeftovers(state: SealState, number: number, seen: Leftovers, at: string): SealState {
  return updateIncident(state, number, (incident) => {
    const { resync: before } = incident;
    if (before?.endedAt === undefined) return incident;
    if (saysNothingFailed(incident, before))
      return { ...incident, resync: { ...before, names: seen.others.slice(0, resyncStorageLimits.names) } };
    if (isFullyResynced(before)) return incident;
    const resync = withLeftovers(before, seen, at);
    if (!isFullyResynced(resync) || resync.total < before.total) return { ...incident, resync };
    const colour = isUnstable(incident) ? 'warning' : 'success';
    const entry = { at, title: describeResyncResult(resync), state: colour, mention: false } as const;
    return hasNews(incident, resync)
      ? addRateLimitedEntry({ ...incident, resync }, entry)
      : { ...incident, resync };
  });
}

function withLeftovers({ stores, ...before }: Resync, seen: Leftovers, at: string): Resync {
  const { victims, others, hasFailedStores } = seen;
  const failed = before.failed.filter(({ name }) => victims.includes(name));
  const handedOver = before.failed.filter(({ name }) => others.includes(name)).length;
  const recovered = before.failed.length - failed.length - handedOver;
  // Only the first few are stored by name. The others only count as recovered if nothing new fails.
  const isRestOver = victims.length === 0;
  const hasNewOthers = others.some((name) => !before.names.includes(name));
  const live = isRestOver && !hasNewOthers ? before.total - handedOver : before.live + recovered;
  return {
    ...before,
    failed,
    live,
    total: isRestOver ? live : before.total - handedOver,
    names: others.slice(0, resyncStorageLimits.names),
    ...(hasFailedStores && stores !== undefined && { stores }),
    ...(live > before.live && { endedAt: at }),
  };
}

export interface ResyncObservation {
  /** The names of the ExternalSecrets that still fail. */
  readonly failing: readonly string[];
  /** The names of the ExternalSecrets that were deleted. */
  readonly gone?: readonly string[];
  /** The names of those that fail for a cause of their own, and so aren't counted. */
  readonly others?: readonly string[];
  readonly failed: readonly FailedResync[];
  readonly stores?: string;
  /** When the resync finished, in ISO 8601. */
  readonly endedAt?: string | undefined;
}

/**
 * Updates the counts of a resync. `total` counts every ExternalSecret that has failed at some point, and `live`
 * counts those among them that no longer fail.
 */
export function updateResync(
  before: Resync,
  { failing, gone = [], others = [], failed, stores, endedAt }: ResyncObservation,
): Resync {
  const uncounted = new Set([...gone, ...others]);
  const existing = before.names.filter((name) => !uncounted.has(name));
  const names = [...new Set([...existing, ...failing])];
  const total = Math.max(before.total - (before.names.length - existing.length), names.length);
  return {
    since: before.since,
    names: (endedAt === undefined ? names : others).slice(0, resyncStorageLimits.names),
    total,
    live: total - failing.length,
    failed: failed
      .slice(0, resyncStorageLimits.failed)
      .map(({ name, why }) => ({ name, why: why.slice(0, 300) })),
    ...(stores === undefined ? {} : { stores: stores.slice(0, 300) }),
    ...(endedAt === undefined ? {} : { endedAt }),
  };
}

export function newResync(since: string): Resync {
  return { since, names: [], total: 0, live: 0, failed: [] };
}

export function isNothingToResync({ total, stores }: Resync): boolean {
  return total === 0 && stores === undefined;
}

export function isFullyResynced({ total, live, stores }: Resync): boolean {
  return live === total && stores === undefined;
}
