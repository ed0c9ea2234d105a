/** Decides how long External Secrets can take to pick up a new value without a forced sync. */

import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { parseDuration } from '../../../core/time.ts';

/** Kubernetes reports times in whole seconds. */
export const roundingMs = 1_000;

/** Returns infinity if the ExternalSecret doesn't refresh periodically, or if a sync window can postpone a refresh. */
export function maxRefreshDelayMs({ refreshPolicy, refreshInterval, hasSyncWindows }: SyncedSecret): number {
  const intervalMs = refreshPolicy === 'Periodic' && !hasSyncWindows ? parseDuration(refreshInterval) : 0;
  return intervalMs > 0 ? intervalMs : Number.POSITIVE_INFINITY;
}

/** Returns the time by which the last sync had finished, or NaN if there was none. */
export function lastSyncedBy({ refreshTime }: SyncedSecret): number {
  return Date.parse(refreshTime ?? '') + roundingMs;
}
