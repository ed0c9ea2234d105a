/**
 * Stores facts that belong to one value of a key, such as its expiry date. The bot can't read values, so it identifies
 * a value by the versions that are known to contain it.
 */

import { z } from 'zod';
import { KeyName } from '../../../core/names/names.ts';
import type { MetadataPatch, SecretMetadata } from '../../../core/ports/vault.ts';
import { boundedListPatch } from '../bounded-lists.ts';
import { confirmedChangesOf, readChanges } from '../changes.ts';
import { type Dated, readRotationTimes } from '../dates.ts';
import { decodedOnce } from '../decoded-once.ts';
import { isDeletionConfirmed, isMarkedAsLeaked } from '../leaked-versions.ts';
import { readList, type StoredEntries, splitEntry } from '../lists.ts';
import { areChangesOnRecord, readLastRestore } from '../restores.ts';
import { readVersionRecords } from '../versions.ts';

/** Each entry has the form `token=3-5+8-8|expires:2027-03-01|replacedIn:9`. */
const list = { key: 'chatelaine-values', maxParts: 12 };

export type Versioned = Pick<SecretMetadata, 'custom' | 'currentVersion'>;

const ValueFacts = z.object({
  expires: z.iso.date().optional(),
  /** When the value was reported as leaked. */
  leaked: z.iso.datetime().optional(),
  /** When it was first reported, if it was reported again since. */
  firstLeaked: z.iso.datetime().optional(),
  /** The version in which the key got another value. */
  replacedIn: z.coerce.number().int().positive().optional(),
  /** Set if nobody is asked to revoke this replaced value, for example because it was rolled back. */
  revoke: z.literal('no').optional(),
  /** When someone (`by`) said that they had revoked the value. The bot can't verify that. */
  revoked: z.iso.date().optional(),
  by: z
    .string()
    .regex(/^[\w-]{1,40}$/)
    .optional(),
});

export type ValueFacts = z.infer<typeof ValueFacts>;

interface Span {
  readonly first: number;
  readonly last: number;
}

/** `first` and `last` are the most recent versions that contain the value. */
export interface ValueRecord extends Span, Readonly<ValueFacts> {
  readonly key: KeyName;
  /** The versions that contained the value before it was replaced and then restored. */
  readonly earlier: readonly Span[];
  /** The fields of a later release, which are kept as they are. */
  readonly unknownFields?: readonly string[];
}

/** Returns the records, brought up to date with any versions that were written without updating them. */
export function readValueRecords({ custom, currentVersion }: Versioned): readonly ValueRecord[] {
  return decodeRecords(custom, currentVersion);
}

const decodeRecords = decodedOnce((custom, currentVersion: number): readonly ValueRecord[] =>
  readList(custom, list.key)
    .flatMap((item) => parseRecord(item) ?? [])
    .map((record) => catchUp({ custom, currentVersion }, record)),
);

export function unreadableValueRecords({ custom }: StoredEntries): readonly string[] {
  return readList(custom, list.key).filter((item) => parseRecord(item) === undefined);
}

/** Replaces all records. Those that can't be parsed are kept. Throws limit-reached. */
export function valueRecordsPatch({ custom }: StoredEntries, records: readonly ValueRecord[]): MetadataPatch {
  const items = records.filter((each) => factsOf(each).length + each.earlier.length > 0).map(formatRecord);
  return boundedListPatch(custom, list, [...items, ...unreadableValueRecords({ custom })]);
}

/** A value is `uncertain` once someone else has written a version, because Vault doesn't say which keys changed. */
export function stateOfValue(
  { currentVersion }: Versioned,
  { last, replacedIn }: ValueRecord,
): 'current' | 'replaced' | 'uncertain' {
  if (replacedIn !== undefined) return 'replaced';
  return last === currentVersion ? 'current' : 'uncertain';
}

/** Returns undefined if nothing is recorded, or if the key may have changed since. */
export function currentRecordOf(metadata: Versioned, key: string): ValueRecord | undefined {
  return readValueRecords(metadata).find(
    (each) => each.key === key && stateOfValue(metadata, each) === 'current',
  );
}

export function isInVersion(record: ValueRecord, version: number): boolean {
  return [record, ...record.earlier].some(({ first, last }) => first <= version && version <= last);
}

/** After a write by someone else, the value may have stayed until the bot replaced it. */
export function mayBeInVersion(record: ValueRecord, version: number): boolean {
  return isInVersion(record, version) || (record.last < version && version < (record.replacedIn ?? 0));
}

/** Returns all records, with these facts added to the current value of each key. */
export function withCurrentFacts(
  metadata: Versioned,
  keys: readonly KeyName[],
  facts: ValueFacts,
): readonly ValueRecord[] {
  const records = readValueRecords(metadata);
  const last = metadata.currentVersion;
  const added = [...new Set(keys)].flatMap((key): readonly ValueRecord[] => {
    const own = records.filter((each) => each.key === key);
    if (own.some((each) => stateOfValue(metadata, each) === 'current')) return [];
    const since = Math.max(versionsThatWrote(metadata, key).at(-1) ?? 1, ...own.map((each) => each.last + 1));
    return [{ key, first: Math.min(since, last), last, earlier: [] }];
  });
  return [...records, ...added].map((record): ValueRecord => {
    const state = stateOfValue(metadata, record);
    if (state === 'replaced' || !keys.includes(record.key)) return record;
    if (state === 'current') return { ...record, ...facts };
    // The current record takes over from an uncertain one, but must not hide its leak.
    return record.leaked === undefined ? { ...record, replacedIn: last, revoke: 'no' } : record;
  });
}

/** Whether someone has written a version in this range without the bot. `after` itself doesn't count. */
export function hasOutsideWrites({ custom }: StoredEntries, after: number, last: number): boolean {
  const own = readVersionRecords({ custom }).filter(({ version }) => version > after && version <= last);
  return own.length < last - after;
}

/**
 * The newest version that a rollback outside the bot could have given this leaked value, or 0. Versions that are gone
 * only count while the latest report has versions left to delete, because Vault forgets when they went.
 */
export function restorableUntil(metadata: Dated, record: ValueRecord): number {
  const { versions, currentVersion } = metadata;
  if (record.revoked !== undefined) return 0;
  const isPending = isDeletionConfirmed(metadata);
  // The key's older values have leaked too.
  const isOlder = (version: number): boolean => version < record.last && isMarkedAsLeaked(metadata, version);
  const holders = versions.filter(
    ({ version }) => isInVersion(record, version) || (isPending && isOlder(version)),
  );
  if (holders.some(({ state }) => state === 'live')) return currentVersion;
  if (!isPending) return 0;
  // Vault's `max_versions` has dropped the value, at the latest with this version.
  if (holders.length === 0) return Math.min(record.last + versions.length, currentVersion);
  const goneAt = Math.max(...holders.map(({ deletedAt = Number.POSITIVE_INFINITY }) => deletedAt));
  return versions.findLast(({ createdTime }) => Date.parse(createdTime) < goneAt)?.version ?? 0;
}

/** Whether a replaced value may have been restored in a way that these records don't show. */
export function mayBeBack(metadata: Versioned, record: ValueRecord, upTo = metadata.currentVersion): boolean {
  const { custom } = metadata;
  if (record.replacedIn === undefined) return false;
  const since = Math.max(
    record.replacedIn,
    versionsThatWrote(metadata, record.key).at(-1) ?? 0,
    ...confirmedChangesOf(metadata, record.key),
  );
  const restore = readLastRestore({ custom });
  if (
    restore !== undefined &&
    restore.version > since &&
    restore.version <= upTo &&
    mayBeInVersion(record, restore.restores)
  )
    return true;
  // A version with an unknown author and no action may be an undo.
  const changes = readChanges({ custom });
  return (
    hasOutsideWrites({ custom }, since, upTo) ||
    readVersionRecords({ custom }).some(
      ({ version, actor }) => version > since && version <= upTo && actor === '?' && !changes.has(version),
    )
  );
}

function catchUp(metadata: Versioned, record: ValueRecord): ValueRecord {
  if (stateOfValue(metadata, record) !== 'uncertain') return record;
  const versions = versionsThatWrote(metadata, record.key);
  const later = versions.filter((version) => version > record.last);
  if (later.length > 0)
    return later.length === versions.length ? { ...record, replacedIn: later[0] } : record;
  return areChangesOnRecord(metadata, record.last) ? { ...record, last: metadata.currentVersion } : record;
}

/** The version in which the bot last wrote the key. There are several, newest first, if they share a second and their changes don't tell. */
export function versionsThatWrote({ custom }: Versioned, key: KeyName): readonly number[] {
  const rotatedAt = readRotationTimes({ custom }).get(key);
  const inSecond = readVersionRecords({ custom }).filter(({ at }) => Date.parse(at) === rotatedAt);
  const wroteOthers = (version: number): boolean => {
    const change = readChanges({ custom }).get(version);
    return (
      change?.restores === undefined &&
      change?.keys.length === change?.keyCount &&
      change?.keys.includes(key) === false
    );
  };
  return inSecond
    .filter(({ actor, version }) => actor !== '?' && (inSecond.length === 1 || !wroteOthers(version)))
    .map(({ version }) => version);
}

const factNames = ValueFacts.keyof().options;

function parseRecord(item: string): ValueRecord | undefined {
  const [name, text = ''] = splitEntry(item);
  const [versions = '', ...fields] = text.split('|');
  const key = KeyName.safeParse(name).data;
  const facts = ValueFacts.safeParse(Object.fromEntries(fields.map((field) => field.split(/:(.*)/, 2)))).data;
  const spans = versions.split('+').map((span) => {
    const [, first, last] = /^(\d{1,9})-(\d{1,9})$/.exec(span) ?? [];
    return { first: Number(first), last: Number(last) };
  });
  const latest = spans.at(-1);
  if (!key || !facts || !latest || !spans.every(({ first, last }) => first <= last)) return undefined;
  const unknownFields = fields.filter((field) => !factNames.some((each) => field.startsWith(`${each}:`)));
  return { ...facts, key, ...latest, earlier: spans.slice(0, -1), unknownFields };
}

function factsOf(record: ValueRecord): readonly string[] {
  const known = factNames.flatMap((name) => (record[name] === undefined ? [] : `${name}:${record[name]}`));
  return [...known, ...(record.unknownFields ?? [])];
}

const maxEarlierSpans = 5;

function formatRecord(record: ValueRecord): string {
  const spans = [...record.earlier.slice(-maxEarlierSpans), record].map(
    ({ first, last }) => `${first}-${last}`,
  );
  return `${record.key}=${[spans.join('+'), ...factsOf(record)].join('|')}`;
}
