/** Tracks the progress of the resync after an unseal, as pure functions. */

import { addRateLimitedEntry, updateIncident } from './incident.ts';
import { describeHealed } from './resync-wording.ts';
import { Healing, maxStored, SealState, Unhealed } from './seal-state.ts';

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

export function newHealing(since: string): Healing {
  return { since, names: [], total: 0, live: 0, failed: [] };
}

export function isNothingToHeal({ total, stores }: Healing): boolean {
  return total === 0 && stores === undefined;
}

export function isHealed({ total, live, stores }: Healing): boolean {
  return live === total && stores === undefined;
}
