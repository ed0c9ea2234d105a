/** Tells any process which Secrets have synced since Vault lost data. */

import { type Call, within } from '../../../core/async/call.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import type { RecordStore } from '../../../engine/records/records.ts';
import { isoTime } from '../incident.ts';
import { findOpenLoss, type LastLoss } from './incidents.ts';
import { readConfirmation, readDataStates, timeOfConfirmation } from './open-losses.ts';

interface LossSource {
  readonly records: RecordStore;
  readonly call: Call;
  readonly noSigningKey?: unknown;
}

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

const readTimeoutMs = 5_000;

/** Has an entry for each Vault that has lost data. The main Vault has no name. Throws Kubernetes errors. */
export async function readSyncTimes({
  records,
  call,
  noSigningKey,
}: LossSource): Promise<ReadonlyMap<string | undefined, (secret: SyncedSecret) => string | undefined>> {
  if (noSigningKey !== undefined) return new Map();
  return within(call, readTimeoutMs, 'reading incidents', async (limited) => {
    const found = (await readDataStates(records, limited)).map(async ({ instance, state }) => {
      const { lastLoss, earlierLosses } = state;
      const incident = findOpenLoss(state);
      // The leader only notices a confirmation at its next check.
      const before =
        incident &&
        timeOfConfirmation(incident, await readConfirmation(records, { instance, incident }, limited));
      const syncedAt = (secret: SyncedSecret): string | undefined =>
        (lastLoss && syncedAfterLossAt(lastLoss, secret, before)) ??
        (earlierLosses && syncedAfterLossAt(earlierLosses, secret));
      return (lastLoss ?? earlierLosses) ? [[instance, syncedAt] as const] : [];
    });
    return new Map((await Promise.all(found)).flat());
  });
}
