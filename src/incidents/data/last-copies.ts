/** Finds the workloads whose pods may have the only copy of a value, because their Secret has synced since Vault lost data. */

import { within } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { type ObservedConsumer, observeConsumers } from '../../delivery/observe-pods.ts';
import type { Context } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { pathsOf } from '../../permissions/visible-secrets.ts';
import { otherVaultName } from '../../ports/fleet.ts';
import type { SyncedSecret } from '../../ports/secret-sync.ts';
import { valueReadAt } from '../../verdict/pod-values.ts';
import { isoTime } from '../incident.ts';
import { dataRecord, type LastLoss, stateOfRecord } from './incidents.ts';

type CopyContext = Pick<Context, 'workloads' | 'fleet' | 'view' | 'call'> & {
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

/** Its callers also read the freezes, and so already report Leases that can't be read. */
export async function readLastLoss(context: CopyContext): Promise<LastLoss | undefined> {
  const { records, fleet, view, call, noSigningKey } = context;
  if (noSigningKey !== undefined) return undefined;
  const store = records.of({ ...dataRecord, instance: otherVaultName(fleet, view) });
  try {
    const stored = await within(call, readTimeoutMs, 'reading incidents', (limited) => store.get(limited));
    return stored && stateOfRecord(stored).lastLoss;
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return undefined;
  }
}

/** A workload counts until all its pods have restarted, and if they can't be listed. */
export async function findLastCopies(
  context: CopyContext,
  loss: LastLoss | undefined,
  readers: readonly SyncedSecret[],
): Promise<readonly ObservedConsumer[]> {
  if (loss === undefined) return [];
  const consumers = readers
    .filter((reader) => syncedAfterLossAt(loss, reader) !== undefined)
    .flatMap((reader) =>
      context.workloads
        .workloadsUsing(reader.namespace, reader.targetSecret)
        .map((workload) => ({ workload, reader })),
    );
  if (consumers.length === 0) return [];
  return (await observeConsumers(context, consumers)).filter(({ reader, pods = [] }) => {
    const syncedAt = Date.parse(syncedAfterLossAt(loss, reader) ?? '');
    return 'code' in pods || pods.some((pod) => (valueReadAt(pod) ?? Number.POSITIVE_INFINITY) <= syncedAt);
  });
}
