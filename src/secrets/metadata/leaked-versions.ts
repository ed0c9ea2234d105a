/**
 * Records which versions have leaked as a whole. A later version that kept a leaked value isn't marked, so features ask
 * `PathHistory` instead.
 */

import type { MetadataPatch } from '../../ports/vault.ts';
import type { StoredEntries } from './lists.ts';

/** Holds the newest version that existed when the leak was reported, such as `v7`, or its newest copy. */
const leakedKey = 'chatelaine-leaked';

/**
 * Earlier releases need the mark to move to a restored copy. This entry keeps the versions in between clean: `v7,v9`
 * means that the report covered v7 and earlier, and that v9 is a copy.
 */
const copiesKey = 'chatelaine-leaked-copies';

const maxCopies = 20;

/**
 * Lets the latest report be withdrawn: `v7:v3` means that it moved the mark from v3 to v7, and `v7:` that it was the
 * first. A further `:delete` means that its plan promised to delete the versions, and that some are left.
 */
const movedKey = 'chatelaine-leaked-moved';

export function leakedVersionsPatch({
  custom,
  currentVersion,
}: StoredEntries & { readonly currentVersion: number }): MetadataPatch {
  const mark = `v${currentVersion}`;
  return { [leakedKey]: mark, [copiesKey]: null, [movedKey]: `${mark}:${custom[leakedKey] ?? ''}:delete` };
}

/** Makes the latest report cover the versions that were written before its rotation began. */
export function extendedMarkPatch(entries: StoredEntries, newest: number): MetadataPatch {
  if (findReportedVersion(entries).version >= newest) return {};
  const earlier = readEarlierMark(entries);
  const moved =
    earlier === undefined ? null : `v${newest}:${earlier}${isDeletionConfirmed(entries) ? ':delete' : ''}`;
  return { [leakedKey]: `v${newest}`, [copiesKey]: null, [movedKey]: moved };
}

/** The newest version that the latest report covered. */
export function findReportedVersion(entries: StoredEntries): {
  readonly version: number;
  readonly isOnlyReport: boolean;
} {
  const [version = 0] = readMarks(entries);
  return { version, isOnlyReport: readEarlierMark(entries) === '' };
}

/** Moves the mark back to where it was. If that isn't known, the versions up to `fallback` stay marked. */
export function withdrawnMarkPatch(entries: StoredEntries, fallback: number): MetadataPatch {
  const earlier = readEarlierMark(entries) ?? (fallback > 0 ? `v${fallback}` : '');
  const [, ...copies] = readMarks(entries);
  const names = earlier === '' ? [] : [earlier, ...copies.map((each) => `v${each}`)];
  return {
    [leakedKey]: names.at(-1) ?? null,
    [copiesKey]: names.length > 1 ? names.join() : null,
    [movedKey]: null,
  };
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

/** Empty if there was none. Undefined if an earlier release has moved the mark. */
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
  // An earlier release moves the mark without updating the list.
  const names = listed.at(-1) === mark ? listed : [mark];
  const versions = names.map((name) => Number(/^v(\d{1,9})$/.exec(name)?.[1]));
  return versions.some(Number.isNaN) ? [Number.POSITIVE_INFINITY] : versions;
}
