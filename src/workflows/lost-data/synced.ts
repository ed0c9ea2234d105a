/** Tells any process which Secrets have synced since Vault lost data. */

import { formatObjectName } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { isoTime } from '../health/incident.ts';
import type { VaultLosses } from './open-losses.ts';
import type { LastLoss } from './record.ts';

/** External Secrets reports whole seconds. */
const roundingMs = 1_000;

/**
 * When the Secret was first seen to have synced from the Vault that lost data. If the list was too short, any may have.
 * `before` is the time of a confirmation that `loss` doesn't have yet. The syncs that follow it deliver the recovered values.
 */
export function syncedAfterLossAt(loss: LastLoss, secret: SyncedSecret, before = ''): string | undefined {
  const { confirmedAt, synced, more } = loss;
  const listed = synced.find(({ name }) => name === formatObjectName(secret));
  if (listed !== undefined || (confirmedAt !== undefined && !more)) return listed?.at;
  return pathsOf(secret).length === 0
    ? undefined
    : unlistedSyncAt(loss, Date.parse(secret.refreshTime ?? ''), before);
}

function unlistedSyncAt(
  { intactAt, confirmedAt, more }: LastLoss,
  at: number,
  before: string,
): string | undefined {
  if (!(at > Date.parse(intactAt))) return undefined;
  if (!more && at + roundingMs > Date.parse(before)) return undefined;
  return confirmedAt !== undefined && at > Date.parse(confirmedAt) ? confirmedAt : isoTime(at);
}

/** Has an entry for each Vault that has lost data. The main Vault has no name. */
export function syncTimesIn(
  vaults: readonly VaultLosses[],
): ReadonlyMap<string | undefined, (secret: SyncedSecret) => string | undefined> {
  return new Map(
    vaults.flatMap(({ instance, state, confirmation }) => {
      const { lastLoss, earlierLosses } = state;
      const syncedAt = (secret: SyncedSecret): string | undefined =>
        (lastLoss && syncedAfterLossAt(lastLoss, secret, confirmation?.at)) ??
        (earlierLosses && syncedAfterLossAt(earlierLosses, secret));
      return (lastLoss ?? earlierLosses) ? [[instance, syncedAt] as const] : [];
    }),
  );
}
