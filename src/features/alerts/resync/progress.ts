/** Tracks the progress of the resync after an unseal, as pure functions. */

import { addRateLimitedEntry, updateIncident } from '../../../workflows/health/incident.ts';
import {
  FailedResync,
  isUnstable,
  Resync,
  resyncStorageLimits,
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
    const isQuiet = isNothingToResync(resync) && incident.worst === 'warning';
    if (resync.endedAt === undefined || isQuiet) return next;
    return addRateLimitedEntry(next, {
      at: resync.endedAt,
      title: describeResyncResult(resync),
      state: isFullyResynced(resync) && !isUnstable(incident) ? 'success' : 'warning',
      mention: false,
    });
  });
}

/** Counts the ExternalSecrets that the resync left failing, and that have recovered since. The last one gets a reply. */
export function applyRecoveries(
  state: SealState,
  number: number,
  isFailing: (name: string) => boolean,
  at: string,
): SealState {
  return updateIncident(state, number, (incident) => {
    const { resync: before } = incident;
    const failed = before?.failed.filter(({ name }) => isFailing(name)) ?? [];
    if (before?.endedAt === undefined || failed.length === before.failed.length) return incident;
    const resync = {
      ...before,
      failed,
      live: before.live + before.failed.length - failed.length,
      endedAt: at,
    };
    const colour = isUnstable(incident) ? 'warning' : 'success';
    const entry = { at, title: describeResyncResult(resync), state: colour, mention: false } as const;
    return isFullyResynced(resync)
      ? addRateLimitedEntry({ ...incident, resync }, entry)
      : { ...incident, resync };
  });
}

export interface ResyncObservation {
  /** The names of the ExternalSecrets that still fail. */
  readonly failing: readonly string[];
  /** The names of the ExternalSecrets that were deleted. */
  readonly gone?: readonly string[];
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
  { failing, gone = [], failed, stores, endedAt }: ResyncObservation,
): Resync {
  const existing = before.names.filter((name) => !gone.includes(name));
  const names = [...new Set([...existing, ...failing])];
  const total = Math.max(before.total - (before.names.length - existing.length), names.length);
  return {
    since: before.since,
    names: endedAt === undefined ? names.slice(0, resyncStorageLimits.names) : [],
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
