/** Finds the leaked values that a version may contain. */

import { KeyName } from '../../../core/names/names.ts';
import { confirmedChangesOf } from '../changes.ts';
import { type Dated, dateInVersion, versionWrittenAt } from '../dates.ts';
import { isMarkedAsLeaked, isMarkedAsWhole, readSinglyReportedKeys } from '../leaked-versions.ts';
import { reportedKeys } from './leak-reports.ts';
import {
  hasOutsideWrites,
  mayBeInVersion,
  readValueRecords,
  restorableUntil,
  type ValueRecord,
} from './records.ts';

export function hasLeaked(metadata: Dated, version: number, key?: KeyName): boolean {
  return (
    (key === undefined ? isMarkedAsLeaked(metadata, version) : isMarkedFor(metadata, version, key)) ||
    readValueRecords(metadata).some(
      (each) => each.leaked !== undefined && each.key === (key ?? each.key) && mayContain(version, each),
    )
  );
}

export function isMarkedFor(metadata: Dated, version: number, key: KeyName): boolean {
  return isMarkedAsWhole(metadata, version) || findMarkedKeys(metadata, version).includes(key);
}

/** A report of the whole path that finds the mark at the newest version only adds records, so those count too. */
export function findMarkedKeys(metadata: Dated, version: number): readonly KeyName[] {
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

/** A value stays in every later version until it is known to have been replaced. */
export function mayContain(version: number, record: ValueRecord): boolean {
  return mayBeInVersion(record, version) || (record.replacedIn === undefined && record.last < version);
}

/**
 * Finds the keys whose replaced leak someone else may have brought back, because they wrote a version while the leaked
 * one was readable. A key stays on this list until the bot writes the key.
 */
export function findRestoredOutside(metadata: Dated, version: number): readonly KeyName[] {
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
  const changedIn = confirmedChangesOf(metadata, key).filter((each) => each <= version);
  return hasOutsideWrites(metadata, Math.max(replacedIn, writtenIn, ...changedIn), upTo);
}
