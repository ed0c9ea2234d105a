/** Finds the leaked, revoked and expired values that restoring a version would bring back. */

import { z } from 'zod';
import { daysUntil } from '../../core/expiry-date.ts';
import { KeyName } from '../../core/names/names.ts';
import { type Dated, dateInVersion, versionWrittenAt } from '../metadata/dates.ts';
import { isMarkedAsWhole, readSinglyReportedKeys } from '../metadata/leaked-versions.ts';
import { readLocations } from '../metadata/locations.ts';
import { areChangesOnRecord, findRotatedAfter } from '../metadata/restores.ts';
import { findMarkedKeys, findRestoredOutside, isMarkedFor, mayContain } from '../metadata/values/hazards.ts';
import { reportedKeys } from '../metadata/values/leak-reports.ts';
import { readValueRecords, stateOfValue, type ValueRecord } from '../metadata/values/records.ts';

export const DeadValue = z.strictObject({
  key: KeyName,
  cause: z.enum(['revoked', 'expired']),
  on: z.iso.date(),
});

export type DeadValue = z.infer<typeof DeadValue>;

interface RestoreHazards {
  readonly isLeaked: boolean;
  /** The keys whose leaked values the version has kept. Empty if the whole version was reported as leaked. */
  readonly leakedKeys: readonly KeyName[];
  readonly dead: readonly DeadValue[];
}

/** Leaves out a value that the restore doesn't change. Give `changed` if it is known which keys have changed since. */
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

/**
 * A report may only have marked the versions, for example because the metadata was full. Every key has then leaked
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
