/** Joins a key's value records with the evidence from its logins. */

import { KeyName } from '../../core/names/names.ts';
import type { Dated } from '../metadata/dates.ts';
import { findDismissal } from '../metadata/dismissals.ts';
import { isDeletionConfirmed, isMarkedAsLeaked } from '../metadata/leaked-versions.ts';
import type { ValueEvidence } from '../metadata/values/evidence.ts';
import { mayBeRestoredIn } from '../metadata/values/hazards.ts';
import {
  isInVersion,
  mayBeBack,
  mayBeInVersion,
  readValueRecords,
  restorableUntil,
  stateOfValue,
  type ValueRecord,
} from '../metadata/values/records.ts';
import { awaitsRevocation } from '../metadata/values/revocation.ts';
import { findValue } from './evidence.ts';
import { type KnownValue, occurrenceOf } from './facts.ts';

import type { KeyEvidence } from './read-evidence.ts';

/** Oldest first. */
export function readValues(metadata: Dated, known: KeyEvidence, key: KeyName): readonly KnownValue[] {
  const { firstVersionOf, evidence } = known;
  const records = readValueRecords(metadata).filter((each) => each.key === key);
  const others = evidence.filter(
    ({ version }) => !records.some(({ last }) => firstVersionOf(last) === firstVersionOf(version)),
  );
  return [
    ...records.map((each) => valueWithRecord(metadata, known, each, records)),
    ...others.map((each) => valueWithoutRecord(metadata, known, each, records)),
  ]
    .map((each) => ({ ...each, isDismissed: isLeakDismissed(metadata, key, each) }))
    .toSorted((a, b) => a.last - b.last);
}

type Value = Omit<KnownValue, 'isDismissed'>;

function valueWithRecord(
  metadata: Dated,
  known: KeyEvidence,
  record: ValueRecord,
  records: readonly ValueRecord[],
): Value {
  const { check, firstVersionOf, evidence } = known;
  const found = findValue(evidence, firstVersionOf, record.last);
  const value = {
    ...record,
    leaked: record.leaked ?? findInheritedReport(metadata, record, records),
    replacedIn: findLastReplacement(metadata, record),
    // A record also spans the versions that only may hold the value, and a test of those would prove nothing.
    readable: findReadable(metadata, (version) =>
      (check ?? found) === undefined
        ? isInVersion(record, version)
        : firstVersionOf(version) === firstVersionOf(record.last),
    ),
    login: found?.login,
    isLastConfirmed: found?.isLastConfirmed === true,
    isUncertain: stateOfValue(metadata, record) === 'uncertain' || mayBeBack(metadata, record),
    mayBeRestored:
      record.leaked !== undefined && mayBeBack(metadata, record, restorableUntil(metadata, record)),
    awaitsRevocation: awaitsRevocation(metadata, record),
    hasRecord: true,
  };
  // The report of a later value's leak may still cover this one.
  return found === undefined || !needsNoFollowUp(value)
    ? value
    : { ...value, leaked: valueWithoutRecord(metadata, known, found, records).leaked, hasRecord: false };
}

/** A replaced value works until it is revoked, so the report of a later one makes its revocation urgent. */
function findInheritedReport(
  metadata: Dated,
  record: ValueRecord,
  records: readonly ValueRecord[],
): string | undefined {
  if (!awaitsRevocation(metadata, record)) return undefined;
  return records.find((each) => each.leaked && coversInReport(metadata, each, record.last))?.leaked;
}

/** Until a leak's work is done, pods may have its value from a version to which someone else restored it. */
function findLastReplacement(metadata: Dated, record: ValueRecord): number | undefined {
  if (!isDeletionConfirmed(metadata)) return record.replacedIn;
  const copy = metadata.versions.findLast(({ version }) => mayBeRestoredIn(metadata, record, version));
  return copy === undefined ? record.replacedIn : copy.version + 1;
}

function needsNoFollowUp({ replacedIn, leaked, revoked, awaitsRevocation: isAwaited }: Value): boolean {
  return replacedIn !== undefined && (leaked ?? revoked) === undefined && !isAwaited;
}

function isLeakDismissed(metadata: Dated, key: KeyName, value: Value): boolean {
  const occurrence = occurrenceOf(value, value.leaked);
  return value.leaked !== undefined && findDismissal(metadata, 'leaked', { key, occurrence }) !== undefined;
}

export function findReadable({ versions }: Dated, holds: (version: number) => boolean): number | undefined {
  return versions.findLast(({ version, state }) => state === 'live' && holds(version))?.version;
}

function valueWithoutRecord(
  metadata: Dated,
  { firstVersionOf, isVendor }: KeyEvidence,
  { version, login, isLastConfirmed = false }: ValueEvidence,
  records: readonly ValueRecord[],
): Value {
  const first = firstVersionOf(version);
  const holds = (each: number): boolean => firstVersionOf(each) === first;
  const last = metadata.versions.findLast((each) => holds(each.version))?.version ?? version;
  const isCurrent = last === metadata.currentVersion;
  // A vendor never issued a token that it refused, but another server may have taken the value later.
  const isExempt = isCurrent || (isVendor && login === 'refused');
  const readable = findReadable(metadata, holds);
  const covering = records.filter((each) => coversInReport(metadata, each, last, first));
  return {
    first,
    last,
    replacedIn: isCurrent ? undefined : last + 1,
    leaked: isExempt ? undefined : covering.find(({ leaked }) => leaked)?.leaked,
    readable,
    login,
    isLastConfirmed,
    isUncertain: false,
    mayBeRestored: false,
    awaitsRevocation: false,
    hasRecord: false,
  };
}

/** Whether a report about the record also covers another value. Whoever could read a version could read the earlier ones. */
export function coversInReport(metadata: Dated, record: ValueRecord, last: number, first = last): boolean {
  return mayBeInVersion(record, last) || (record.last > last && isMarkedAsLeaked(metadata, first));
}
