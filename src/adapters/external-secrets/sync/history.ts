/** Finds the events that can keep a value from reaching a Secret on time, while its ExternalSecret stays Ready. */

import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { parseDuration } from '../../../core/time.ts';
import type { Ownership } from '../../flux/ownership.ts';

type Edit = Pick<SyncedSecret, 'editedAt'>;

/** Dates the last edit of the spec by the field managers that own a part of it. */
export function lastEditOf({
  generation = 1,
  managedFields,
}: Ownership & { readonly generation?: number | undefined }): Edit {
  if (generation === 1) return {};
  const owners = managedFields.filter(({ fieldsV1 }) => fieldsV1?.['f:spec'] !== undefined);
  const editedAt = Math.max(...owners.map(({ time }) => Date.parse(time ?? '')));
  return { editedAt: Number.isFinite(editedAt) ? editedAt : Number.POSITIVE_INFINITY };
}

export function creationOf(timestamp: string | null | undefined): Pick<SyncedSecret, 'syncsSince'> {
  return timestamp ? { syncsSince: Date.parse(timestamp) } : {};
}

type Syncs = Pick<
  SyncedSecret,
  'uid' | 'ready' | 'refreshTime' | 'refreshInterval' | 'lateSyncs' | 'syncsSince'
>;

const maxLateSyncs = 4;

/** Carries the first sync and the late ones over to an updated ExternalSecret, and adds its last sync if that was late. */
export function withEarlierSyncs<Summary extends Syncs>(next: Summary, before: Syncs | undefined): Summary {
  if (before?.uid !== next.uid) return next;
  const [previous, at] = [Date.parse(before.refreshTime ?? ''), Date.parse(next.refreshTime ?? '')];
  const intervalMs = parseDuration(before.refreshInterval);
  const isLate = intervalMs > 0 && at - previous > intervalMs * 1.1 + 2_000;
  const lateSyncs = isLate
    ? [...(before.lateSyncs ?? []), { previous, at }].slice(-maxLateSyncs)
    : before.lateSyncs;
  return {
    ...next,
    syncsSince: firstSyncOf(next, before) || before.syncsSince,
    ...(lateSyncs && { lateSyncs }),
  };
}

/** NaN unless `next` has the first sync. A watch can miss one, so it also goes by when the ExternalSecret became Ready. */
function firstSyncOf({ ready, refreshTime = '' }: Syncs, before: Syncs): number {
  if (before.refreshTime !== undefined || ready.status !== 'True') return Number.NaN;
  return Math.min(Date.parse(refreshTime), Date.parse(ready.since ?? ''));
}
