/** Updates the value records when the bot writes or restores a version. */

import type { KeyName } from '../../../core/names/names.ts';
import type { MetadataPatch } from '../../../core/ports/vault.ts';
import { readChanges } from '../changes.ts';
import { wasRotatedAtIssuer } from '../credentials.ts';
import { readDeliveredVersion } from '../delivered-keys.ts';
import { isDeletionConfirmed, isMarkedAsLeaked } from '../leaked-versions.ts';
import type { StoredEntries } from '../lists.ts';
import { readVersionRecords } from '../versions.ts';
import { readEvidence } from './evidence.ts';
import { latestLeakReport } from './leak-reports.ts';
import {
  hasOutsideWrites,
  isInVersion,
  mayBeBack,
  mayBeInVersion,
  readValueRecords,
  stateOfValue,
  type ValueFacts,
  type ValueRecord,
  type Versioned,
  valueRecordsPatch,
  withCurrentFacts,
} from './records.ts';
import { awaitsRevocation } from './revocation.ts';

export interface ValueWrite {
  readonly version: number;
  readonly keys: readonly KeyName[];
  /** Whether the bot or the worker made the new values, so that no person has to revoke the old ones. */
  readonly isGenerated?: boolean;
  /** The version of which this one is a copy. */
  readonly restores?: number | undefined;
  /** The keys whose old values have to be revoked. */
  readonly issued?: readonly KeyName[] | undefined;
  /** For those that an earlier write removed, the last version that had the old value. */
  readonly removedTokens?: readonly { readonly key: KeyName; readonly version: number }[] | undefined;
  readonly expiries?: readonly { readonly key: KeyName; readonly date: string }[] | undefined;
  /** The keys whose old values may contain another key's leaked value. They inherit its report. */
  readonly leakedCopies?: readonly KeyName[] | undefined;
}

/** A record that needs no action is kept for this many versions, so that `undo` can warn about its value. */
const keptForVersions = 20;

/** Must be stored together with the version's author, which makes it safe to repeat. Throws limit-reached. */
export function writtenValuesPatch({ custom }: StoredEntries, write: ValueWrite): MetadataPatch {
  const { version, restores } = write;
  if (readVersionRecords({ custom }).some((each) => each.version === version)) return {};
  const before = { custom, currentVersion: version - 1 };
  const records = restores === undefined ? afterWrite(before, write) : afterRestore(before, restores);
  const hasEvidence = (record: ValueRecord): boolean =>
    readEvidence({ custom }, record.key)?.some((each) => mayBeInVersion(record, each.version)) === true;
  const mayBeRestored = (record: ValueRecord): boolean =>
    isDeletionConfirmed({ custom }) && mayBeBack(before, record);
  const isNeeded = (each: ValueRecord): boolean =>
    each.last >= version - keptForVersions ||
    (each.replacedIn ?? version) > readDeliveredVersion({ custom }, each.key) ||
    (each.leaked !== undefined && each.revoked === undefined && (hasEvidence(each) || mayBeRestored(each))) ||
    awaitsRevocation({ custom }, each);
  return valueRecordsPatch({ custom }, records.filter(isNeeded));
}

function afterWrite(before: Versioned, write: ValueWrite): readonly ValueRecord[] {
  const { version, keys, issued = [], expiries = [], leakedCopies = [] } = write;
  const known = readValueRecords(before).filter(({ replacedIn }) => replacedIn === undefined);
  const unrecorded = [...issued, ...leakedCopies].filter((key) => !known.some((each) => each.key === key));
  const old = withCurrentFacts(before, unrecorded, {}).map((record): ValueRecord => {
    const state = stateOfValue(before, record);
    // A fact that was saved between the write and its record belongs to the new value.
    if (state === 'replaced' || record.last >= version) return record;
    if (keys.includes(record.key))
      return { ...record, replacedIn: version, ...factsOfReplaced(before, record, write) };
    return state === 'current' ? { ...record, last: version } : record;
  });
  return [
    ...old
      .flatMap((record) => (unrecorded.includes(record.key) ? splitAtRemoval(record, write) : record))
      .flatMap((record) =>
        issued.includes(record.key) && record.replacedIn === version
          ? splitAtUnconfirmedWrites(before, record)
          : record,
      ),
    ...expiries.map(({ key, date }) => ({ key, first: version, last: version, earlier: [], expires: date })),
  ];
}

/**
 * A write whose response was lost has left no record, but has probably given the key another value. Each such value gets
 * its own, so that revoking one says nothing about the others.
 */
function splitAtUnconfirmedWrites(before: Versioned, record: ValueRecord): readonly ValueRecord[] {
  const { key, first, last, replacedIn } = record;
  const changes = readChanges(before);
  const starts = readVersionRecords(before)
    .filter(({ actor, version }) => actor === '?' && version > first && version <= before.currentVersion)
    .map(({ version }) => version)
    .filter((version) => changes.get(version)?.action === 'set' && changes.get(version)?.keys.includes(key))
    .toSorted((a, b) => a - b);
  const endBefore = (index: number): number => (starts[index] ?? before.currentVersion + 1) - 1;
  return [
    { ...record, last: Math.min(last, endBefore(0)) },
    ...starts.map((start, index) => ({
      ...(start <= last && record),
      key,
      first: start,
      last: endBefore(index + 1),
      earlier: [],
      replacedIn,
    })),
  ];
}

/** The versions without the key get their own record, so that an undo to one doesn't count as bringing a value back. */
function splitAtRemoval(record: ValueRecord, { version, removedTokens }: ValueWrite): readonly ValueRecord[] {
  const last = removedTokens?.find(({ key }) => key === record.key)?.version;
  if (last === undefined || record.replacedIn !== version || last >= record.last) return [record];
  const gap = { ...record, first: Math.max(record.first, last + 1), revoke: 'no' } as const;
  // If the record starts after the removal, an earlier one already has the value.
  return last < record.first ? [gap] : [{ ...record, last, replacedIn: last + 1 }, gap];
}

function factsOfReplaced(
  before: Versioned,
  { key, leaked }: ValueRecord,
  { isGenerated, leakedCopies = [] }: ValueWrite,
): ValueFacts {
  // Nobody revokes a copy. It is the other key's value that may have to be revoked.
  if (leakedCopies.includes(key) && leaked === undefined)
    return { leaked: latestLeakReport(before)?.at, revoke: 'no' };
  return { revoke: isGenerated && (leaked || wasRotatedAtIssuer(before, key)) ? 'no' : undefined };
}

function afterRestore(before: Versioned, restores: number): readonly ValueRecord[] {
  const version = before.currentVersion + 1;
  const records = readValueRecords(before);
  // Older values leaked too, because whoever could read a version could read the earlier ones.
  const isMarked = isMarkedAsLeaked(before, restores);
  const olderLeaks = [...Map.groupBy(records, ({ key }) => key)].flatMap(
    ([key, own]): readonly ValueRecord[] => {
      const leaked = own.findLast((each) => each.leaked !== undefined && each.first > restores)?.leaked;
      const hasRecord = own.some((each) => isInVersion(each, restores));
      return isMarked && leaked !== undefined && !hasRecord
        ? [{ key, first: version, last: version, earlier: [], leaked }]
        : [];
    },
  );
  const withLaterLeak = (record: ValueRecord): ValueRecord => {
    const later = records.find(({ key, first, leaked }) => key === record.key && first > restores && leaked);
    return isMarked && isInVersion(record, restores)
      ? { ...record, leaked: record.leaked ?? later?.leaked }
      : record;
  };
  return [...records.map((record) => restoreRecord(before, withLaterLeak(record), restores)), ...olderLeaks];
}

function restoreRecord(before: Versioned, record: ValueRecord, restores: number): ValueRecord {
  const version = before.currentVersion + 1;
  const { first, last, replacedIn } = record;
  const back = { ...record, replacedIn: undefined, revoke: undefined };
  if (isInVersion(record, restores)) return bringBack(before, back, restores);
  // The restored version may contain this value, which is therefore uncertain again.
  if (last < restores && restores < (replacedIn ?? version)) return back;
  if (record.leaked !== undefined && mayHaveOutlasted(before, record, restores)) return back;
  // Asking to revoke "the old value" after a rollback would make people revoke the one that is back in use.
  const revoke = record.leaked === undefined ? 'no' : record.revoke;
  return first > restores ? { ...record, replacedIn: replacedIn ?? version, revoke } : record;
}

/** Whether the value was in Vault before this version too, and a write in between that isn't on record may have kept it. */
function mayHaveOutlasted(before: Versioned, { earlier }: ValueRecord, version: number): boolean {
  const recorded = readVersionRecords(before).filter(({ actor }) => actor !== '?');
  const countAfter = (last: number): number =>
    recorded.filter((each) => each.version > last && each.version <= version).length;
  return earlier.some(({ last }) => last < version && countAfter(last) < version - last);
}

function bringBack(before: Versioned, record: ValueRecord, restores: number): ValueRecord {
  const version = before.currentVersion + 1;
  const { first, last, earlier } = record;
  const expires = hasOutsideWrites(before, restores, last) ? undefined : record.expires;
  return last === before.currentVersion
    ? { ...record, expires, last: version }
    : { ...record, expires, first: version, last: version, earlier: [...earlier, { first, last }] };
}
