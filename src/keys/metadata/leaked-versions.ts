/**
 * Records which versions a report of a leak covers. A later version that kept a leaked value isn't marked, so features ask
 * `PathHistory` instead.
 */

import type { MetadataPatch } from '../../core/ports/vault.ts';
import { maxEntryBytes, type StoredEntries } from './lists.ts';

/** Holds the newest version that existed when the leak was reported, such as `v7`, or its newest copy. */
const leakedKey = 'chatelaine-leaked';

/**
 * The mark moves to a restored copy. This entry keeps the versions in between clean: `v7,v9`
 * means that the report covered v7 and earlier, and that v9 is a copy.
 */
const copiesKey = 'chatelaine-leaked-copies';

const maxCopies = 20;

/**
 * Lets the latest report be withdrawn: `v7:v3` means that it moved the mark from v3 to v7, and `v7:` that it was the
 * first. A further `:delete` means that its plan promised to delete the versions, and that some are left.
 */
const movedKey = 'chatelaine-leaked-moved';

/**
 * Limits the mark to the keys that were reported: `v7:v3:token,api-key` means that the mark at v7 is about those keys,
 * and about every key up to v3. It has no effect once a report of the whole path has moved the mark.
 */
const keysKey = 'chatelaine-leaked-keys';

interface MarkedKeys {
  readonly allUpTo: number;
  readonly keys: readonly string[];
}

/** `keys` is undefined if the whole path has leaked. */
export function leakedVersionsPatch(
  entries: StoredEntries & { readonly currentVersion: number },
  keys?: readonly string[],
): MetadataPatch {
  const { custom, currentVersion } = entries;
  const mark = `v${currentVersion}`;
  return {
    [leakedKey]: mark,
    [copiesKey]: null,
    [movedKey]: `${mark}:${custom[leakedKey] ?? ''}:delete`,
    ...(keys && addedKeysPatch(entries, currentVersion, keys)),
  };
}

/** Makes the latest report cover the versions that were written before its rotation began. */
export function extendedMarkPatch(
  entries: StoredEntries,
  newest: number,
  keys?: readonly string[],
): MetadataPatch {
  const widened =
    keys === undefined && entries.custom[keysKey] !== undefined ? { [keysKey]: null } : undefined;
  if (findReportedVersion(entries).version >= newest) return widened ?? {};
  const earlier = readEarlierMark(entries);
  const moved =
    earlier === undefined ? null : `v${newest}:${earlier}${isDeletionConfirmed(entries) ? ':delete' : ''}`;
  const limit = keys === undefined ? widened : addedKeysPatch(entries, newest, keys);
  return { [leakedKey]: `v${newest}`, [copiesKey]: null, [movedKey]: moved, ...limit };
}

function addedKeysPatch(entries: StoredEntries, mark: number, keys: readonly string[]): MetadataPatch {
  const earlier = readMarkedKeys(entries);
  const marks = readMarks(entries);
  // A copy of a version that has leaked as a whole has leaked as a whole too.
  const isExact = earlier !== undefined && (earlier.allUpTo === 0 || marks.length === 1);
  const allUpTo = isExact ? earlier.allUpTo : Math.max(0, ...marks);
  return markedKeysPatch(mark, { allUpTo, keys: [...new Set([...(earlier?.keys ?? []), ...keys])] });
}

/** A mark whose keys don't fit is about every key. */
function markedKeysPatch(mark: number, { allUpTo, keys }: MarkedKeys): MetadataPatch {
  const text = `v${mark}:v${allUpTo}:${keys.join()}`;
  return { [keysKey]: text.length > maxEntryBytes ? null : text };
}

/** Undefined if the mark is about every key. */
function readMarkedKeys(entries: StoredEntries): MarkedKeys | undefined {
  const [, mark, allUpTo, keys = ''] =
    /^v(\d{1,9}):v(\d{1,9}):(.*)$/.exec(entries.custom[keysKey] ?? '') ?? [];
  if (mark === undefined || Number(mark) !== readMarks(entries)[0]) return undefined;
  return { allUpTo: Number(allUpTo), keys: keys.split(',').filter(Boolean) };
}

/** The keys that were reported on their own. */
export function readSinglyReportedKeys(entries: StoredEntries): readonly string[] {
  return readMarkedKeys(entries)?.keys ?? [];
}

/** Whether a version is marked, and not just because single keys were reported. */
export function isMarkedAsWhole(entries: StoredEntries, version: number): boolean {
  if (!isMarkedAsLeaked(entries, version)) return false;
  const limit = readMarkedKeys(entries);
  if (limit === undefined) return true;
  const isCopy = version > findReportedVersion(entries).version;
  return isCopy ? limit.allUpTo > 0 : version <= limit.allUpTo;
}

/** The newest version that the latest report covered. */
export function findReportedVersion(entries: StoredEntries): {
  readonly version: number;
  readonly isOnlyReport: boolean;
} {
  const [version = 0] = readMarks(entries);
  return { version, isOnlyReport: readEarlierMark(entries) === '' };
}

/**
 * Moves the mark back to where it was. If that isn't known, the versions up to `fallback` stay marked. `cleared` are the
 * keys that no longer have a leak.
 */
export function withdrawnMarkPatch(
  entries: StoredEntries,
  fallback: number,
  cleared: readonly string[],
): MetadataPatch {
  const limit = withoutKeys(entries, cleared);
  const earlier = findMarkToRestore(entries, fallback, limit);
  const [, ...copies] = readMarks(entries);
  const names = earlier === '' ? [] : [earlier, ...copies.map((each) => `v${each}`)];
  const isLimited = limit !== undefined && limit.keys.length > 0 && earlier !== '';
  return {
    [leakedKey]: names.at(-1) ?? null,
    [copiesKey]: names.length > 1 ? names.join() : null,
    [movedKey]: null,
    ...(isLimited ? markedKeysPatch(Number(earlier.slice(1)), limit) : limit && { [keysKey]: null }),
  };
}

/** Empty if no version stays marked. */
function findMarkToRestore(entries: StoredEntries, fallback: number, limit: MarkedKeys | undefined): string {
  const markAt = (version: number): string => (version > 0 ? `v${version}` : '');
  if (limit === undefined) return readEarlierMark(entries) ?? markAt(fallback);
  if (limit.keys.length === 0) return markAt(limit.allUpTo);
  return readEarlierMark(entries) ?? markAt(findReportedVersion(entries).version);
}

/** Leaves the mark where it is, because the report of another key needs it. */
export function clearedKeysPatch(entries: StoredEntries, cleared: readonly string[]): MetadataPatch {
  const limit = withoutKeys(entries, cleared);
  return limit === undefined ? {} : markedKeysPatch(findReportedVersion(entries).version, limit);
}

function withoutKeys(entries: StoredEntries, cleared: readonly string[]): MarkedKeys | undefined {
  const limit = readMarkedKeys(entries);
  return limit && { ...limit, keys: limit.keys.filter((key) => !cleared.includes(key)) };
}

export function isDeletionConfirmed(entries: StoredEntries): boolean {
  return readEarlierMark(entries) !== undefined && entries.custom[movedKey]?.endsWith(':delete') === true;
}

/** Records that no leaked version is left. */
export function finishedDeletionPatch(entries: StoredEntries): MetadataPatch {
  return isDeletionConfirmed(entries)
    ? { [movedKey]: entries.custom[movedKey]?.replace(/:delete$/, '') ?? null }
    : {};
}

/** Empty if there was none. Undefined if the entry is about another mark. */
function readEarlierMark(entries: StoredEntries): string | undefined {
  const [to, from] = entries.custom[movedKey]?.split(':') ?? [];
  return to === `v${readMarks(entries)[0]}` ? from : undefined;
}

/** Marks `version` if it is a copy of a marked one. Safe to repeat. */
export function leakedCopyPatch(entries: StoredEntries, version: number, restores: number): MetadataPatch {
  const marks = readMarks(entries);
  if (!isMarkedAsLeaked(entries, restores) || isMarkedAsLeaked(entries, version)) return {};
  const names = [...marks, version].slice(-maxCopies).map((each) => `v${each}`);
  return { [leakedKey]: `v${version}`, [copiesKey]: names.join() };
}

/** If the mark can't be parsed, every version may have leaked. */
export function isMarkedAsLeaked(entries: StoredEntries, version: number): boolean {
  const [reported = 0, ...copies] = readMarks(entries);
  return version <= reported || copies.includes(version);
}

function readMarks({ custom }: StoredEntries): readonly number[] {
  const mark = custom[leakedKey];
  if (mark === undefined) return [];
  const listed = custom[copiesKey]?.split(',') ?? [];
  // The list only counts if it ends with the mark.
  const names = listed.at(-1) === mark ? listed : [mark];
  const versions = names.map((name) => Number(/^v(\d{1,9})$/.exec(name)?.[1]));
  return versions.some(Number.isNaN) ? [Number.POSITIVE_INFINITY] : versions;
}
