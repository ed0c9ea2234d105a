/** Finds the leaked, revoked and expired values that a version may contain. */

import { z } from 'zod';
import { daysUntil } from '../../../core/expiry-date.ts';
import { KeyName } from '../../../core/names/names.ts';
import { type Dated, dateInVersion, versionWrittenAt } from '../dates.ts';
import { isMarkedAsLeaked, isMarkedAsWhole, readSinglyReportedKeys } from '../leaked-versions.ts';
import { readLocations } from '../locations.ts';
import { areChangesOnRecord, findRotatedAfter } from '../restores.ts';
import { reportedKeys } from './leak-reports.ts';
import {
  hasOutsideWrites,
  mayBeInVersion,
  readValueRecords,
  restorableUntil,
  stateOfValue,
  type ValueRecord,
} from './records.ts';

export const DeadValue = z.strictObject({
  key: KeyName,
  cause: z.enum(['revoked', 'expired']),
  on: z.iso.date(),
});

export type DeadValue = z.infer<typeof DeadValue>;

export interface RestoreHazards {
  readonly isLeaked: boolean;
  /** The keys whose leaked values the version has kept. Empty if the whole version was reported as leaked. */
  readonly leakedKeys: readonly KeyName[];
  readonly dead: readonly DeadValue[];
}

export function hasLeaked(metadata: Dated, version: number, key?: KeyName): boolean {
  return (
    (key === undefined ? isMarkedAsLeaked(metadata, version) : isMarkedFor(metadata, version, key)) ||
    readValueRecords(metadata).some(
      (each) => each.leaked !== undefined && each.key === (key ?? each.key) && mayContain(version, each),
    )
  );
}

function isMarkedFor(metadata: Dated, version: number, key: KeyName): boolean {
  return isMarkedAsWhole(metadata, version) || findMarkedKeys(metadata, version).includes(key);
}

/** A report of the whole path that finds the mark at the newest version only adds records, so those count too. */
function findMarkedKeys(metadata: Dated, version: number): readonly KeyName[] {
  if (!isMarkedAsLeaked(metadata, version)) return [];
  const named = readSinglyReportedKeys(metadata).flatMap((key) => KeyName.safeParse(key).data ?? []);
  return [...named, ...reportedKeys(metadata)];
}

/** The readable versions before `newest` that hold a leaked value, or to which someone else may have restored one. */
export function findLeakedVersions(metadata: Dated, newest = metadata.currentVersion): readonly number[] {
  // Every report marks the first version.
  if (!isMarkedAsLeaked(metadata, 1)) return [];
  const mayHoldLeak = (version: number): boolean =>
    hasLeaked(metadata, version) || findRestoredOutside(metadata, version).length > 0;
  return metadata.versions.flatMap(({ version, state }) =>
    state === 'live' && version < newest && mayHoldLeak(version) ? version : [],
  );
}

/** Leaves out a value that is in use anyway, because the restore doesn't change it. */
export function findHazards(
  metadata: Dated,
  version: number,
  now: number,
  changed?: readonly KeyName[],
): RestoreHazards {
  const mayHaveChanged = (record: ValueRecord): boolean => {
    const state = stateOfValue(metadata, record);
    if (state !== 'uncertain') return state === 'replaced';
    return changed?.includes(record.key) ?? !areChangesOnRecord(metadata, version);
  };
  const returning = readValueRecords(metadata).filter(
    (each) => mayContain(version, each) && mayHaveChanged(each),
  );
  const mayChange = (key: KeyName): boolean =>
    changed?.includes(key) ??
    (!areChangesOnRecord(metadata, version) || findRotatedAfter(metadata, version).includes(key));
  const isMarked = isMarkedAsWhole(metadata, version);
  const leakedKeys = isMarked
    ? []
    : [
        ...returning.flatMap(({ key, leaked }) => (leaked === undefined ? [] : key)),
        ...(changed ?? findRotatedAfter(metadata, version)).filter((key) =>
          hasOutlastedMark(metadata, key, version),
        ),
        ...[...findMarkedKeys(metadata, version), ...findRestoredOutside(metadata, version)].filter(
          mayChange,
        ),
      ];
  return {
    isLeaked: isMarked || leakedKeys.length > 0,
    leakedKeys: [...new Set(leakedKeys)],
    dead: returning.flatMap(({ key, revoked, expires }): readonly DeadValue[] => {
      if (revoked !== undefined) return [{ key, cause: 'revoked', on: revoked }];
      return expires !== undefined && daysUntil(expires, now) <= 0
        ? [{ key, cause: 'expired', on: expires }]
        : [];
    }),
  };
}

/** A value stays in every later version until it is known to have been replaced. */
function mayContain(version: number, record: ValueRecord): boolean {
  return mayBeInVersion(record, version) || (record.replacedIn === undefined && record.last < version);
}

/**
 * Finds the keys whose replaced leak someone else may have brought back, because they wrote a version while the leaked
 * one was readable. That doubt lasts until the bot writes the key.
 */
function findRestoredOutside(metadata: Dated, version: number): readonly KeyName[] {
  return readValueRecords(metadata).flatMap((record) =>
    mayBeRestoredIn(metadata, record, version) ? record.key : [],
  );
}

export function mayBeRestoredIn(metadata: Dated, record: ValueRecord, version: number): boolean {
  const { key, leaked, replacedIn } = record;
  if (leaked === undefined || replacedIn === undefined) return false;
  const { last = '', by } = dateInVersion(metadata, key, version) ?? {};
  const writtenIn = by === undefined ? 0 : (versionWrittenAt(metadata, last) ?? 0);
  const upTo = Math.min(version, restorableUntil(metadata, record));
  return hasOutsideWrites(metadata, Math.max(replacedIn, writtenIn), upTo);
}

/**
 * Early releases only marked the versions, and so does a report that finds the metadata full. Every key has then leaked
 * until the bot has written it.
 */
function hasOutlastedMark(metadata: Dated, key: KeyName, version: number): boolean {
  if (!isMarkedFor(metadata, 1, key) || readLocations(metadata, [key]).get(key) === 'not-secret')
    return false;
  // The report of another single key says nothing about this one.
  const singly = readSinglyReportedKeys(metadata);
  if (reportedKeys(metadata).some((each) => each === key || !singly.includes(each))) return false;
  const { last = '', by } = dateInVersion(metadata, key, version) ?? {};
  // A version that is no longer on record may be from before the report or after it.
  return by === undefined || isMarkedFor(metadata, versionWrittenAt(metadata, last) ?? 1, key);
}
