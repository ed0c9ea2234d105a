/** Stores in custom_metadata when each key got its value. */

import type { KeyName } from '../../core/names/names.ts';
import type { MetadataPatch, SecretMetadata } from '../../core/ports/vault.ts';
import { readChanges } from './changes.ts';
import { decodedOnce } from './decoded-once.ts';
import {
  entriesPatch,
  listPatch,
  readEntries,
  readList,
  roomForList,
  type StoredEntries,
  splitEntry,
} from './lists.ts';
import { readVersionRecords, type VersionRecord } from './versions.ts';

export type Dated = Pick<SecretMetadata, 'custom' | 'currentVersion' | 'versions'>;

export interface ValueDate {
  /** ISO 8601. */
  readonly last: string;
  /** The ID of the actor who wrote the value. Absent if the date is an estimate. */
  readonly by?: string;
}

/**
 * Each entry is `key=time|actor`, with `?` as the actor of an estimate. An estimate that a restore has brought back
 * ends in `|v9`, because what others wrote before that version has been reverted.
 */
const rotatedKey = 'chatelaine-rotated';

/** Each item is `key=v8|ENTRY`: the entry in `rotatedKey` that version 8 replaced. Oldest first. */
const replacedKey = 'chatelaine-replaced';

const maxReplacedParts = 2;

/** Old dates must not take the room that policies, locations and leaks need. */
const reservedMetadataKeys = 16;

/**
 * Returns when a key got its current value. A recorded date with a known author is used as it is.
 *
 * Otherwise the date is estimated as the later of two dates. One is the recorded estimate or, failing that, the date
 * of the oldest version in Vault. The other is the date of the newest version that the bot didn't write, since that
 * version may have changed the key. A reminder may therefore come early, or late if others wrote versions.
 */
export function dateOfKey(metadata: Dated, key: string): ValueDate | undefined {
  return estimate(metadata, readEntries(metadata.custom, rotatedKey).get(key), metadata.currentVersion);
}

/** Like `dateOfKey`, for the value that the key has in an earlier version. */
export function dateInVersion(metadata: Dated, key: string, version: number): ValueDate | undefined {
  const replaced = readReplaced(metadata.custom).find((each) => each.key === key && each.version > version);
  const entry = replaced?.entry ?? readEntries(metadata.custom, rotatedKey).get(key);
  const { last = '', by } = parseEntry(entry) ?? {};
  const at = Date.parse(last);
  // The entry is a later value's if the old date wasn't kept, for example for lack of room.
  const isLater =
    by === undefined
      ? at > Date.parse(createdTimeOf(metadata, version) ?? '')
      : (versionWrittenAt(metadata, last) ?? 0) > version;
  return estimate(metadata, isLater ? undefined : entry, version);
}

/** The bot records a version and the keys that it changed with the same time. This is the oldest version with it. */
export function versionWrittenAt(metadata: StoredEntries, time: string): number | undefined {
  return readVersionRecords(metadata).findLast(({ at }) => Date.parse(at) === Date.parse(time))?.version;
}

function estimate(metadata: Dated, entry: string | undefined, upTo: number): ValueDate | undefined {
  const { last, by, restoredIn = 0 } = parseEntry(entry) ?? {};
  if (last !== undefined && by !== undefined) return { last, by };
  const others = lastOutsideWrite(metadata, restoredIn, upTo);
  const start = last ?? metadata.versions[0]?.createdTime;
  if (start === undefined) return undefined;
  return { last: others !== undefined && Date.parse(others) > Date.parse(start) ? others : start };
}

function lastOutsideWrite(metadata: Dated, after: number, upTo: number): string | undefined {
  const ours = new Set(readVersionRecords(metadata).map(({ version }) => version));
  return metadata.versions.findLast(({ version }) => after < version && version <= upTo && !ours.has(version))
    ?.createdTime;
}

/**
 * Returns when any key last changed. A copy has the date of its original, if the restore has recorded the old
 * dates. Without them, that date would make a policy due sooner than it was shown to be.
 */
export function dateOfPath(metadata: Dated, version = metadata.currentVersion): ValueDate | undefined {
  const hasOldDates = readReplaced(metadata.custom).some((each) => each.version === version);
  const restores = hasOldDates ? readChanges(metadata).get(version)?.restores : undefined;
  const original = restores !== undefined && restores < version ? dateOfPath(metadata, restores) : undefined;
  return original ?? dateOfVersion(metadata, version);
}

function dateOfVersion(metadata: Dated, version: number): ValueDate | undefined {
  const record = readVersionRecords(metadata).find((each) => each.version === version);
  const last = record?.at ?? createdTimeOf(metadata, version);
  return last === undefined ? undefined : { last, ...writtenBy(record?.actor) };
}

/** Records who changed these keys, and when. Safe to repeat. */
export function writtenDatesPatch(
  metadata: Dated,
  keys: readonly string[],
  { version, actor, at }: Pick<VersionRecord, 'version' | 'actor' | 'at'>,
): MetadataPatch {
  const entry = `${at}|${actor.replace(/[^\w?-]/g, '_')}`;
  return replacePatch(metadata, version, new Map(keys.map((key) => [key, entry])));
}

/** Gives the values in `version`, which is a copy of `restores`, their old dates. Safe to repeat. */
export function restoredDatesPatch(
  metadata: Dated,
  keys: readonly string[],
  { version, restores }: { readonly version: number; readonly restores: number },
): MetadataPatch {
  const names = new Set([...keys, ...readEntries(metadata.custom, rotatedKey).keys()]);
  const entries = [...names].flatMap((key): [string, string][] => {
    const old = dateInVersion(metadata, key, restores);
    if (old === undefined || old.last === dateInVersion(metadata, key, version - 1)?.last) return [];
    return [[key, `${old.last}|${old.by ?? `?|v${version}`}`]];
  });
  return entries.length === 0 ? {} : replacePatch(metadata, version, new Map(entries));
}

/**
 * Records the estimated dates of the keys that have no entry. If such a date were derived from the versions each time,
 * it would advance as Vault drops old versions. A key whose sibling is rotated every week would then never become due.
 */
export function pinnedDatesPatch(
  metadata: Dated,
  keys: readonly string[],
  upTo = metadata.currentVersion,
): MetadataPatch {
  const entries = new Map(readEntries(metadata.custom, rotatedKey));
  const missing = keys.filter((key) => !entries.has(key));
  const entry = missing.length === 0 ? undefined : estimatedEntry(metadata, upTo);
  if (entry === undefined) return {};
  for (const key of missing) entries.set(key, entry);
  return entriesPatch(metadata.custom, rotatedKey, entries);
}

function estimatedEntry(metadata: Dated, upTo: number): string | undefined {
  const date = upTo < 1 ? undefined : estimate(metadata, undefined, upTo);
  return date && `${date.last}|?`;
}

function replacePatch(metadata: Dated, version: number, changed: ReadonlyMap<string, string>): MetadataPatch {
  const { custom, versions } = metadata;
  const entries = readEntries(custom, rotatedKey);
  // Only a version that Vault still has can be restored.
  const kept = readReplaced(metadata.custom).filter((each) => each.version > (versions[0]?.version ?? 0));
  const isRepeat = readVersionRecords(metadata).some((each) => each.version === version);
  const added = [...(isRepeat ? [] : changed.keys())].flatMap((key) => {
    const entry = entries.get(key) ?? estimatedEntry(metadata, version - 1);
    return entry === undefined ? [] : { key, version, entry };
  });
  return {
    ...entriesPatch(custom, rotatedKey, new Map([...entries, ...changed])),
    ...replacedPatch(metadata, [...kept, ...added]),
  };
}

interface Replaced {
  readonly key: string;
  readonly version: number;
  readonly entry: string;
}

/** The oldest items make room for the others. */
function replacedPatch(metadata: StoredEntries, all: readonly Replaced[]): MetadataPatch {
  const { custom } = metadata;
  const room = Math.min(maxReplacedParts, roomForList(custom, replacedKey) - reservedMetadataKeys);
  const items = all.map(({ key, version, entry }) => `${key}=v${version}|${entry}`);
  const patchFrom = (first: number): MetadataPatch => listPatch(custom, replacedKey, items.slice(first));
  // Few items fit, and a write may add one for each of a thousand keys. So the search starts at the newest.
  let first = items.length;
  while (first > 0 && Object.values(patchFrom(first - 1)).filter(Boolean).length <= room) first -= 1;
  return patchFrom(first);
}

const readReplaced = decodedOnce((custom): readonly Replaced[] =>
  readList(custom, replacedKey).flatMap((item) => {
    const [key, text = ''] = splitEntry(item);
    const [, version, entry] = /^v(\d{1,9})\|(.+)$/.exec(text) ?? [];
    return entry === undefined ? [] : { key, version: Number(version), entry };
  }),
);

/** Whether a rotation of the key is on record at or after `since`. An estimated date doesn't count. */
export function isRotatedSince({ custom }: StoredEntries, key: string, since: string): boolean {
  const recorded = parseEntry(readEntries(custom, rotatedKey).get(key));
  // Rotations are recorded in whole seconds.
  const start = Math.floor(Date.parse(since) / 1000) * 1000;
  return recorded?.by !== undefined && Date.parse(recorded.last) >= start;
}

/** When the bot last wrote a new value for the key, even one that was undone, in epoch milliseconds. 0 if unknown. */
export function lastRotationOf(metadata: Dated, key: KeyName): number {
  const changes = readChanges(metadata);
  const rotation = readVersionRecords(metadata).find(({ version }) => {
    const change = changes.get(version);
    return change?.action === 'rotate' && change.keys.includes(key);
  });
  // The history may have had no room for the key.
  const current = dateOfKey(metadata, key);
  const times = [rotation?.at, current?.by && current.last];
  return Math.max(...times.map((time) => Date.parse(time ?? '') || 0));
}

/** When each key was last rotated, in epoch milliseconds. NaN if its entry is malformed. */
export function readRotationTimes({ custom }: StoredEntries): ReadonlyMap<string, number> {
  return decodeRotationTimes(custom);
}

const decodeRotationTimes = decodedOnce((custom): ReadonlyMap<string, number> => {
  const entries = [...readEntries(custom, rotatedKey)];
  return new Map(entries.map(([name, text]) => [name, Date.parse(text.split('|')[0] ?? '')]));
});

export function createdTimeOf({ versions }: Pick<Dated, 'versions'>, version: number): string | undefined {
  return versions.find((each) => each.version === version)?.createdTime;
}

function parseEntry(entry = ''): (ValueDate & { readonly restoredIn: number }) | undefined {
  const [last = '', actor, restored = ''] = entry.split('|');
  if (Number.isNaN(Date.parse(last))) return undefined;
  return { last, ...writtenBy(actor), restoredIn: Number(/^v(\d{1,9})$/.exec(restored)?.[1] ?? 0) };
}

function writtenBy(actor: string | undefined): Pick<ValueDate, 'by'> {
  return actor === undefined || actor === '?' ? {} : { by: actor };
}
