/** Reads Vault's clock, and decides from a version's `deletion_time` whether Vault still serves that version. */

import type { Clock } from '../../../core/clock.ts';
import type { SecretVersion } from '../../../core/ports/vault.ts';
import type { HttpResponse } from '../http.ts';

/** The Date header is rounded down to whole seconds. */
const dateResolutionMs = 1000;

/**
 * The time on Vault's clock when it answered. Vault compares `deletion_time` with that clock, so a bot whose
 * clock is ahead would otherwise report a readable version as deleted. Falls back to the bot's clock.
 */
export function serverTime(response: Pick<HttpResponse, 'header'>, clock: Pick<Clock, 'now'>): number {
  const date = Date.parse(response.header('date') ?? '');
  return Number.isNaN(date) ? clock.now() : date + dateResolutionMs;
}

const toleratedLagMs = 5_000;

/** `leastMs` is the smallest lag that explains a reading. Readings vary a little, so the known lag stays if it fits. */
export function clockLag(leastMs: number, knownMs: number | undefined): number | undefined {
  if (leastMs <= toleratedLagMs) return undefined;
  const fits = knownMs !== undefined && leastMs <= knownMs && knownMs - leastMs < toleratedLagMs;
  return fits ? knownMs : leastMs + dateResolutionMs;
}

/**
 * Returns whether a version is live, deleted or destroyed. With `delete_version_after`, every version has a
 * `deletion_time` from the start and is readable until then. If that time can't be parsed, the version is treated as
 * live, so that a leaked version is never wrongly reported as deleted.
 */
export function versionState(
  metadata: { readonly deletion_time: string; readonly destroyed: boolean },
  now: number,
): Pick<SecretVersion, 'state' | 'expiresAt' | 'deletedAt'> {
  const time = Date.parse(metadata.deletion_time);
  if (time <= now) return { state: metadata.destroyed ? 'destroyed' : 'deleted', deletedAt: time };
  if (metadata.destroyed) return { state: 'destroyed' };
  if (metadata.deletion_time === '') return { state: 'live' };
  return { state: 'live', expiresAt: Number.isNaN(time) ? 'unknown' : time };
}
