/** Works out what the record of a leaked KV path should say, from its last version and the path's metadata. */

import { isDeepStrictEqual } from 'node:util';
import type { KeyName } from '../../core/names/names.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import type { LeakReport } from '../metadata/values/leak-reports.ts';
import { findForgottenVersion, type PastLeak } from '../metadata/values/past-leaks.ts';
import { findUnreplacedLeaks, findWriteSince, isReported } from '../state/leaks-in-use.ts';
import type { PathSetup } from '../state/read-evidence.ts';
import { findUnrevokedLeaks } from '../state/unrevoked-leaks.ts';
import type { MountMemory } from './leak-memory.ts';
import type { LeakedPathRecord } from './leaked-objects.ts';

/** A user's answers about leaked keys. */
export interface LeakAnswers {
  /** Only counts if the metadata is gone. */
  readonly revoked?: readonly KeyName[];
  readonly withdrawn?: readonly KeyName[];
  /** No app has their leaked values any more. */
  readonly unused?: readonly KeyName[];
}

function unreplacedKeys({ keys, unreplaced = keys }: LeakedPathRecord): readonly KeyName[] {
  return unreplaced;
}

/** The keys whose leaked value an app may still get. */
export function keysInUse(record: LeakedPathRecord): readonly KeyName[] {
  return unreplacedKeys(record).filter((key) => !record.unused?.includes(key));
}

export function withAnswers(
  record: LeakedPathRecord,
  { revoked = [], unused }: LeakAnswers,
): LeakedPathRecord {
  return {
    ...record,
    keys: record.keys.filter((key) => !revoked.includes(key)),
    unreplaced: [...unreplacedKeys(record)],
    ...((unused ?? revoked).length > 0 && { unused: unique([...(record.unused ?? []), ...(unused ?? [])]) }),
  };
}

/** Adds the leaks that were reported after the path was written again. Each key is added once, so that a person can close it. */
export function withLeaksOf(record: LeakedPathRecord, later: LeakedPathRecord): LeakedPathRecord {
  return {
    ...record,
    keys: unique([...record.keys, ...later.keys.filter((key) => !unreplacedKeys(record).includes(key))]),
    unreplaced: unique([record, later].flatMap(unreplacedKeys)),
  };
}

function unique(keys: readonly KeyName[]): KeyName[] {
  return [...new Set(keys)];
}

export function withMetadata(
  record: LeakedPathRecord,
  setup: PathSetup,
  metadata: SecretMetadata,
): LeakedPathRecord {
  const unrevoked = findUnrevokedLeaks(setup, metadata);
  const unreplaced = findUnreplacedLeaks(setup, metadata);
  const dates = [...unrevoked, ...unreplaced].flatMap(({ date }) => date ?? []).toSorted();
  const keys = unique(unrevoked.map(({ key }) => key));
  // The metadata counts every write as a replacement, but a removed key may be added again with its old value.
  const addedAgain = keysInUse(record).filter(
    (key) => isReported(metadata, key) && findWriteSince(metadata, key, record.reportedAt) === 'reentered',
  );
  return {
    ...record,
    keys,
    unreplaced: unique([...unreplaced.map(({ key }) => key), ...addedAgain]),
    unused: record.unused?.filter((key) => !keys.includes(key)),
    createdAt: metadata.createdTime,
    reportedAt: dates.at(-1) ?? record.reportedAt,
  };
}

/** Whether the metadata can say what became of the leaks. A missing report says nothing. */
export function isAnsweredBy(
  record: LeakedPathRecord,
  metadata: SecretMetadata,
  memory: MountMemory,
  withdrawn: readonly KeyName[] = [],
): boolean {
  const { createdAt, keys } = record;
  if (createdAt !== undefined && createdAt !== (metadata.createdTime ?? createdAt)) return false;
  // A record without `unused` may be left over from a withdrawal. `findOpenFacts` covers it if it isn't.
  if (record.unused === undefined && memory !== undefined) return true;
  return [...keys, ...keysInUse(record)].every((key) => withdrawn.includes(key) || isReported(metadata, key));
}

/** The report that only the record still has, for example after an interrupted withdrawal. */
export function findLeftoverReport(
  record: LeakedPathRecord,
  metadata: SecretMetadata,
): LeakReport | undefined {
  const keys = unique([...record.keys, ...keysInUse(record)]).filter((key) => !isReported(metadata, key));
  const isSamePath = record.createdAt === metadata.createdTime;
  return isSamePath && keys.length > 0 ? { at: record.reportedAt, keys } : undefined;
}

/** A record without `unused` has no leak marked as open, and may be outdated. It counts if nothing can have replaced the value. */
export function findOpenFacts(
  record: LeakedPathRecord,
  metadata: SecretMetadata,
  memory: MountMemory,
): readonly PastLeak[] {
  const isUnmarked = (leak: PastLeak): boolean =>
    record.keys.includes(leak.key) &&
    leak.date <= record.reportedAt &&
    !isReported(metadata, leak.key) &&
    findForgottenVersion(metadata, leak) === metadata.currentVersion;
  return memory?.get(record.path)?.leaks.filter((each) => each.isOpen || isUnmarked(each)) ?? [];
}

/** A new report always changes the record, so that a removal which was decided before it fails. */
export function isSameRecord(before: LeakedPathRecord, after: LeakedPathRecord): boolean {
  const [one, other] = [before, after].map((each) => [each.keys, unreplacedKeys(each), each.unused]);
  return isDeepStrictEqual(one, other) && (after.keys.length === 0 || before.reportedAt === after.reportedAt);
}
