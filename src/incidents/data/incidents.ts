/** The state machine for a Vault that no longer has the data that the bot has seen. Only a person ends such an incident. */

import { z } from 'zod';
import { StoredActor, VaultMount, VaultPath } from '../../core/names/names.ts';
import type { RejectedRecord } from '../../engine/records/rejected.ts';
import { safeParseStored } from '../../engine/records/unknown-fields.ts';
import { addEntry, incidentFields, isoTime, newIncident } from '../incident.ts';

/** A restore loses the newest writes first, so a few of those stand for all paths. */
export const maxSeenVersions = 8;

/** `at` is when it was written, in milliseconds by Vault's clock. */
const SeenVersion = z.strictObject({ mount: VaultMount, path: VaultPath, version: z.int(), at: z.number() });

export type SeenVersion = z.infer<typeof SeenVersion>;

const DataLoss = z.discriminatedUnion('code', [
  z.strictObject({ code: z.literal('other-cluster') }),
  z.strictObject({ code: z.literal('older-data'), lost: SeenVersion }),
]);

export type DataLoss = z.infer<typeof DataLoss>;

const DataIncident = z.strictObject({
  ...incidentFields,
  loss: DataLoss,
  confirmedBy: StoredActor.optional(),
});

export type DataIncident = z.infer<typeof DataIncident>;

const DataState = z.strictObject({
  last: z.int().min(0),
  incidents: z.array(DataIncident).max(20),
  clusterId: z.string().max(128).optional(),
  /** Newest first, and one for each path. */
  versions: z.array(SeenVersion).max(maxSeenVersions),
});

export type DataState = z.infer<typeof DataState>;

const empty: DataState = { last: 0, incidents: [], versions: [] };

/**
 * A restored Lease or a replaced signing key must not end the hold. Threat: the record may be forged. So this keeps
 * only the facts that can cause a hold, and no message, thread entry or confirmation.
 */
function salvage(rejected: RejectedRecord): DataState {
  const state = safeParseStored(DataState, rejected.readContent()).data ?? empty;
  const open = findOpenLoss(state);
  const incidents = open ? [{ ...newIncident(1, 0), since: open.since, loss: open.loss }] : [];
  return { ...state, last: incidents.length, incidents };
}

export const dataRecord = { role: 'incident-data', schema: DataState, empty, salvage };

export type DataObservation =
  | { readonly code: 'intact'; readonly clusterId: string | undefined; readonly versions: SeenVersion[] }
  | { readonly code: 'confirmed'; readonly by: z.infer<typeof StoredActor> }
  | DataLoss;

export function findOpenLoss({ incidents }: DataState): DataIncident | undefined {
  return incidents.find(({ endedAt }) => endedAt === undefined);
}

export const resumedTitle = 'Resumed syncs and scheduled rotations';

export function updateData(state: DataState, seen: DataObservation, now: number): DataState {
  const open = findOpenLoss(state);
  const { last, incidents } = state;
  if (seen.code === 'confirmed') {
    const at = isoTime(now);
    const entry = { at, title: resumedTitle, state: 'success', mention: false } as const;
    const end = (each: DataIncident): DataIncident =>
      addEntry({ ...each, endedAt: at, confirmedBy: seen.by }, entry);
    // Whatever Vault has now becomes the data to compare with.
    return { last, incidents: incidents.map((each) => (each === open ? end(each) : each)), versions: [] };
  }
  if (open !== undefined) return state;
  if (seen.code === 'intact') return { ...state, clusterId: seen.clusterId, versions: seen.versions };
  const opened = { ...newIncident(last + 1, now), loss: seen };
  return { ...state, last: opened.number, incidents: [...incidents.slice(-19), opened] };
}
