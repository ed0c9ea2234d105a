/** Tells any process which Secrets have synced since Vault lost data. */

import { within } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { Context } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { pathsOf } from '../../permissions/visible-secrets.ts';
import { otherVaultName } from '../../ports/fleet.ts';
import type { SyncedSecret } from '../../ports/secret-sync.ts';
import { isoTime } from '../incident.ts';
import { dataRecord, type LastLoss, stateOfRecord } from './incidents.ts';

type LossSource = Pick<Context, 'fleet' | 'view' | 'call'> & {
  readonly records: RecordStore;
  readonly noSigningKey?: unknown;
};

/** When the Secret was first seen to have synced from the Vault that lost data, if it has. */
export function syncedAfterLossAt(loss: LastLoss, secret: SyncedSecret): string | undefined {
  const listed = loss.synced.find(({ name }) => name === formatObjectName(secret));
  if (listed !== undefined || loss.confirmedAt !== undefined) return listed?.at;
  const at = Date.parse(secret.refreshTime ?? '');
  return at > Date.parse(loss.intactAt) && pathsOf(secret).length > 0 ? isoTime(at) : undefined;
}

const readTimeoutMs = 5_000;

/** Returns undefined if there was no loss. Its callers also read the freezes, and so already report Leases that can't be read. */
export async function readSyncTimes(
  context: LossSource,
): Promise<((secret: SyncedSecret) => string | undefined) | undefined> {
  const { records, fleet, view, call, noSigningKey } = context;
  if (noSigningKey !== undefined) return undefined;
  const store = records.of({ ...dataRecord, instance: otherVaultName(fleet, view) });
  try {
    const stored = await within(call, readTimeoutMs, 'reading incidents', (limited) => store.get(limited));
    const loss = stored && stateOfRecord(stored).lastLoss;
    return loss && ((secret) => syncedAfterLossAt(loss, secret));
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return undefined;
  }
}
