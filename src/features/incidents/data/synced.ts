/** Tells any process which Secrets have synced since Vault lost data. */

import { type Call, within } from '../../../core/async/call.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import type { RecordStore } from '../../../engine/records/records.ts';
import { isoTime } from '../incident.ts';
import type { LastLoss } from './incidents.ts';
import { readDataStates } from './open-losses.ts';

interface LossSource {
  readonly records: RecordStore;
  readonly call: Call;
  readonly noSigningKey?: unknown;
}

/** When the Secret was first seen to have synced from the Vault that lost data. If the list was too short, any may have. */
export function syncedAfterLossAt(loss: LastLoss, secret: SyncedSecret): string | undefined {
  const { intactAt, confirmedAt, synced, more } = loss;
  const listed = synced.find(({ name }) => name === formatObjectName(secret));
  if (listed !== undefined || (confirmedAt !== undefined && !more)) return listed?.at;
  const at = Date.parse(secret.refreshTime ?? '');
  if (!(at > Date.parse(intactAt)) || pathsOf(secret).length === 0) return undefined;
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
  const states = await within(call, readTimeoutMs, 'reading incidents', (limited) =>
    readDataStates(records, limited),
  );
  return new Map(
    states.flatMap(({ instance, state: { lastLoss, earlierLosses } }) => {
      const losses = [lastLoss, earlierLosses].filter((each) => each !== undefined);
      const syncedAt = (secret: SyncedSecret): string | undefined =>
        losses.map((each) => syncedAfterLossAt(each, secret)).find((at) => at !== undefined);
      return losses.length === 0 ? [] : [[instance, syncedAt] as const];
    }),
  );
}
