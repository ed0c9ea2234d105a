/** Adds a report of a leak to a path's history, or takes it out again. */

import type { KeyName } from '../../../core/names/names.ts';
import type { MetadataPatch } from '../../../core/ports/vault.ts';
import { readChanges, versionsThatChanged } from '../changes.ts';
import { decodedOnce } from '../decoded-once.ts';
import {
  clearedKeysPatch,
  findReportedVersion,
  leakedVersionsPatch,
  withdrawnMarkPatch,
} from '../leaked-versions.ts';
import {
  isInVersion,
  mayBeInVersion,
  readValueRecords,
  type ValueRecord,
  type Versioned,
  valueRecordsPatch,
  withCurrentFacts,
} from './records.ts';
import { readUnlistedLeak, withdrawnUnlistedLeakPatch } from './unlisted-leak.ts';

/**
 * Marks the current values of these keys, and all existing versions. `at` identifies the report. `only` is set if the
 * report names keys instead of the whole path.
 */
export function leakReportPatch(
  metadata: Versioned,
  keys: readonly KeyName[],
  at: string,
  only?: readonly KeyName[],
): MetadataPatch {
  const earlier = readValueRecords(metadata);
  const records = withCurrentFacts(metadata, keys, { leaked: at }).map((record) => {
    const old = earlier.find(({ key, first }) => key === record.key && first === record.first);
    return old?.leaked === undefined || old.leaked === record.leaked
      ? record
      : { ...record, firstLeaked: old.firstLeaked ?? old.leaked };
  });
  return { ...valueRecordsPatch(metadata, records), ...leakedVersionsPatch(metadata, only) };
}

/** A value that was current at the time of a report, and that the bot has replaced since. */
export interface ReplacedValue {
  readonly key: KeyName;
  readonly replacedIn: number;
}

/** Marks these values instead of the current ones. It marks no version. */
export function replacedLeakPatch(
  metadata: Versioned,
  values: readonly ReplacedValue[],
  at: string,
): MetadataPatch {
  const records = values.reduce((all, { key, replacedIn }): readonly ValueRecord[] => {
    const last = replacedIn - 1;
    const own = all.filter((each) => each.key === key);
    const known = own.find((each) => mayBeInVersion(each, last));
    const revoke = readChanges(metadata).get(replacedIn)?.action === 'rotate' ? 'no' : undefined;
    if (known !== undefined)
      return all.map((each) => (each === known ? { ...each, leaked: each.leaked ?? at } : each));
    const earlier = [...versionsThatChanged(metadata, key), ...own.map((each) => each.last + 1)];
    const first = Math.max(1, ...earlier.filter((version) => version <= last));
    return [...all, { key, first, last, earlier: [], replacedIn, leaked: at, revoke }];
  }, readValueRecords(metadata));
  return valueRecordsPatch(
    metadata,
    records.toSorted((a, b) => a.last - b.last),
  );
}

export interface LeakReport {
  readonly at: string;
  /** Empty if no key of the version is known. */
  readonly keys: readonly KeyName[];
}

/** The keys with a value that was reported as leaked. */
export function reportedKeys({ custom, currentVersion }: Versioned): readonly KeyName[] {
  return decodeReportedKeys(custom, currentVersion);
}

const decodeReportedKeys = decodedOnce((custom, currentVersion: number): readonly KeyName[] => {
  const records = readValueRecords({ custom, currentVersion });
  return [...new Set(records.flatMap(({ key, leaked }) => (leaked === undefined ? [] : key)))];
});

/** With `only`, the latest report of those keys. */
export function latestLeakReport(metadata: Versioned, only?: readonly KeyName[]): LeakReport | undefined {
  const records = readValueRecords(metadata).filter(({ key }) => only?.includes(key) ?? true);
  const unlisted = only === undefined ? readUnlistedLeak(metadata)?.at : undefined;
  const at = [...records.map(({ leaked }) => leaked), unlisted]
    .filter((each) => each !== undefined)
    .toSorted()
    .at(-1);
  if (at === undefined) return undefined;
  const keys = [...new Set(withdrawable(metadata, records, at).map(({ key }) => key))];
  return keys.length === 0 && at !== unlisted ? undefined : { at, keys };
}

/** Withdraws the report made at `at`, if it is the latest one. Earlier reports stay in effect, and so do other keys'. */
export function withdrawnLeakPatch(
  metadata: Versioned,
  at: string,
  only?: readonly KeyName[],
): MetadataPatch {
  if (latestLeakReport(metadata, only)?.at !== at) return {};
  const records = readValueRecords(metadata);
  const isNamed = ({ key }: ValueRecord): boolean => only?.includes(key) ?? true;
  const withdrawn = withdrawable(metadata, records.filter(isNamed), at);
  const rest = records.map((each) =>
    withdrawn.includes(each) ? { ...each, leaked: each.firstLeaked, firstLeaked: undefined } : each,
  );
  const olderValuesUpTo = Math.max(...withdrawn.map(({ first, earlier }) => earlier[0]?.first ?? first)) - 1;
  const cleared = withdrawn
    .map(({ key }) => key)
    .filter((name) => !rest.some(({ key, leaked }) => key === name && leaked !== undefined));
  const isMarkNeeded = records.some((each) => !isNamed(each) && (each.leaked ?? '') >= at);
  return {
    ...valueRecordsPatch(metadata, rest),
    ...(only === undefined && withdrawnUnlistedLeakPatch(metadata, at)),
    ...(isMarkNeeded
      ? clearedKeysPatch(metadata, cleared)
      : withdrawnMarkPatch(metadata, olderValuesUpTo, cleared)),
  };
}

/** A restored older value gets the date of the latest report, although an earlier report may cover it too. */
function withdrawable(
  metadata: Versioned,
  records: readonly ValueRecord[],
  at: string,
): readonly ValueRecord[] {
  const { version, isOnlyReport } = findReportedVersion(metadata);
  return records.filter((each) => each.leaked === at && (isOnlyReport || isInVersion(each, version)));
}
