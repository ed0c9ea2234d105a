/** The state machine for a Vault that no longer has the data that the bot has seen. Only a person ends such an incident. */

import { z } from 'zod';
import { KeyName, StoredActor, VaultMount, VaultPath } from '../../core/names/names.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { ReadRecord } from '../../engine/records/records.ts';
import type { RejectedRecord } from '../../engine/records/rejected.ts';
import { safeParseStored } from '../../engine/records/unknown-fields.ts';
import { withUpgrades } from '../../engine/records/upgrade.ts';
import { addEntry, incidentFields, isoTime, newIncident, shortText, timestamp } from '../health/incident.ts';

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

/** Keeps the record small enough to stay uncompressed, so that recover-values.sh can read it. */
export const maxStoredNames = 100;

/** The leaked or revoked values that Vault has after the loss. `path` includes the mount. */
const ReturnedLeaks = z.strictObject({
  values: z.array(z.strictObject({ path: z.string(), key: KeyName })).max(maxStoredNames),
  more: z.int(),
  /** Why some couldn't be checked or reopened. */
  problem: shortText.optional(),
  /** The reports up to this time may no longer be remembered. */
  droppedUpTo: timestamp.optional(),
});

export type ReturnedLeaks = z.infer<typeof ReturnedLeaks>;

/** It outlasts its incident, as running pods do. manifests/vault/recover-values.sh reads the two times. */
const LastLoss = z.strictObject({
  /** When Vault last had all its data, as far as the bot knows. */
  intactAt: timestamp,
  confirmedAt: timestamp.optional(),
  /** The ExternalSecrets that have synced since, and when each was first seen to. */
  synced: z.array(z.strictObject({ name: z.string(), at: timestamp })).max(maxStoredNames),
  /** How many didn't fit. */
  more: z.int().optional(),
});

export type LastLoss = z.infer<typeof LastLoss>;

const DataIncident = z.strictObject({
  ...incidentFields,
  loss: DataLoss,
  confirmedBy: StoredActor.optional(),
  leaks: ReturnedLeaks.optional(),
});

export type DataIncident = z.infer<typeof DataIncident>;

const DataState = z.strictObject({
  last: z.int().min(0),
  incidents: z.array(DataIncident).max(20),
  clusterId: z.string().max(128).optional(),
  /** Newest first, and one for each path. */
  versions: z.array(SeenVersion).max(maxSeenVersions),
  lastLoss: LastLoss.optional(),
  /** The losses before it, merged into one. */
  earlierLosses: LastLoss.optional(),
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
  const lastLoss = open && state.lastLoss ? { lastLoss: { ...state.lastLoss, synced: [] } } : {};
  return { ...state, ...lastLoss, last: incidents.length, incidents };
}

export const dataRecord = {
  name: 'incident-data',
  schema: withUpgrades('incident-data', DataState),
  empty,
  salvage,
};

export function stateOfRecord(stored: ReadRecord<DataState>): DataState {
  return stored.rejected ? salvage(stored.rejected) : stored.record;
}

/** Lists as many of the Secrets as fit, and counts the rest. */
export function listSynced(all: LastLoss['synced'], more = 0): Pick<LastLoss, 'synced' | 'more'> {
  return { synced: all.slice(0, maxStoredNames), more: more + Math.max(0, all.length - maxStoredNames) };
}

/** A new loss doesn't replace one that has ended, whose pods may still run. */
function lossesWith(
  { lastLoss, earlierLosses }: DataState,
  next: LastLoss | undefined,
): Pick<DataState, 'lastLoss' | 'earlierLosses'> {
  if (next === undefined || lastLoss?.confirmedAt === undefined)
    return { lastLoss: next ?? lastLoss, ...(earlierLosses && { earlierLosses }) };
  return { lastLoss: next, earlierLosses: earlierLosses ? mergeLosses(earlierLosses, lastLoss) : lastLoss };
}

function mergeLosses(older: LastLoss, newer: LastLoss): LastLoss {
  const all = uniqueBy([...newer.synced, ...older.synced], ({ name }) => name);
  return { ...newer, intactAt: older.intactAt, ...listSynced(all, (older.more ?? 0) + (newer.more ?? 0)) };
}

interface Effects {
  readonly lastLoss?: LastLoss;
  readonly leaks?: ReturnedLeaks;
}

export type DataObservation =
  | { readonly code: 'intact'; readonly clusterId: string | undefined; readonly versions: SeenVersion[] }
  | (Effects & {
      readonly code: 'confirmed';
      readonly by: z.infer<typeof StoredActor>;
      readonly at?: string | undefined;
    })
  | (Effects & { readonly code: 'still-lost' })
  | (Pick<Effects, 'lastLoss'> & DataLoss);

export function findOpenLoss({ incidents }: DataState): DataIncident | undefined {
  return incidents.find(({ endedAt }) => endedAt === undefined);
}

export const resumedTitle = 'Resumed syncs and scheduled rotations';

export function updateData(state: DataState, seen: DataObservation, now: number): DataState {
  const open = findOpenLoss(state);
  if (seen.code === 'intact')
    return open === undefined ? { ...state, clusterId: seen.clusterId, versions: seen.versions } : state;
  const { last, incidents } = state;
  if (seen.code === 'other-cluster' || seen.code === 'older-data') {
    if (open !== undefined) return state;
    const { lastLoss, ...loss } = seen;
    const opened = { ...newIncident(last + 1, now), loss };
    return {
      ...state,
      last: opened.number,
      incidents: [...incidents.slice(-19), opened],
      ...lossesWith(state, lastLoss),
    };
  }
  const { leaks = open?.leaks } = seen;
  const losses = lossesWith(state, seen.lastLoss);
  if (seen.code === 'still-lost')
    return {
      ...state,
      ...losses,
      incidents: incidents.map((each) => (each === open ? { ...each, leaks } : each)),
    };
  const at = isoTime(now);
  const entry = { at, title: resumedTitle, state: 'success', mention: false } as const;
  const end = (each: DataIncident): DataIncident =>
    addEntry({ ...each, leaks, endedAt: at, confirmedBy: seen.by }, entry);
  // Whatever Vault has now becomes the data to compare with.
  return {
    last,
    incidents: incidents.map((each) => (each === open ? end(each) : each)),
    versions: [],
    ...losses,
  };
}
