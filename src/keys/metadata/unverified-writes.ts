/** Works out from a path's metadata which keys the bot has written since the last verified version. */

import { KeyName } from '../../core/names/names.ts';
import { readAddedKeys } from './added-keys.ts';
import { readChanges } from './changes.ts';
import { readRotationTimes } from './dates.ts';
import { decodedOnce } from './decoded-once.ts';
import { readDeliveredVersion } from './delivered-keys.ts';
import { readFirstVersions } from './values/first-versions.ts';
import { type Versioned, versionsThatWrote } from './values/records.ts';
import { readVerifiedVersion, readVersionRecords } from './versions.ts';

export interface UnverifiedWrites {
  /** The newest version that was verified, or that the bot didn't write. */
  readonly baseVersion: number;
  /** The keys that the bot has written since that version. */
  readonly keys: readonly KeyName[];
}

/** Returns undefined if there are no such writes, or if the metadata doesn't show their keys. */
export function findUnverifiedWrites({ currentVersion, custom }: Versioned): UnverifiedWrites | undefined {
  return decodeUnverifiedWrites(custom, currentVersion);
}

const decodeUnverifiedWrites = decodedOnce((custom, currentVersion: number): UnverifiedWrites | undefined => {
  const verified = readVerifiedVersion({ custom });
  const times: number[] = [];
  for (const { version, actor, at } of readVersionRecords({ custom })) {
    if (version !== currentVersion - times.length || version === verified || actor === '?') break;
    times.push(Date.parse(at));
  }
  const baseVersion = currentVersion - times.length;
  const rotations = [...readRotationTimes({ custom })];
  // The bot records a version and the keys that it changed with the same timestamp. If no key has the newest
  // version's timestamp, the metadata doesn't show which keys changed.
  if (baseVersion < 1 || !rotations.some(([, at]) => at === times[0])) return undefined;
  const since = Math.min(...times);
  // `!(at < since)` is also true for NaN, so a key whose time can't be parsed is treated as changed.
  const names = rotations.filter(([, at]) => !(at < since)).map(([name]) => name);
  const keys = KeyName.array().safeParse(names).data;
  return keys && { baseVersion, keys };
});

/** The pending keys whose last write by the bot made a workload fail. */
export function findFailingKeys(metadata: Versioned): readonly KeyName[] {
  const newestFirst = [...readChanges(metadata)].toSorted(([a], [b]) => b - a).map(([, change]) => change);
  return findPendingKeys(metadata).filter(
    (key) =>
      newestFirst.find(({ keys, keyCount }) => keys.includes(key) || keys.length < keyCount)?.outcome ===
      'failing',
  );
}

/** The keys whose last write by the bot hasn't reached all their holders, even if someone else has written since. */
export function findPendingKeys(metadata: Versioned): readonly KeyName[] {
  return decodePendingKeys(metadata.custom, metadata.currentVersion);
}

const decodePendingKeys = decodedOnce((custom, currentVersion: number): readonly KeyName[] => {
  const metadata = { custom, currentVersion };
  const { baseVersion = 0, keys: unverified = [] } = findUnverifiedWrites(metadata) ?? {};
  const dated = [...readRotationTimes(metadata).keys()].flatMap((name) => KeyName.safeParse(name).data ?? []);
  // Only the changes name the keys of a write whose response was lost. A restore names every key, changed or not.
  const changes = [...readChanges(metadata)].filter(([, { restores }]) => restores === undefined);
  const added = readAddedKeys(metadata).map(({ key }) => key);
  return [...new Set([...dated, ...added, ...changes.flatMap(([, { keys }]) => keys)])].filter((key) => {
    if (added.includes(key)) return true;
    const delivered = readDeliveredVersion(metadata, key);
    if ((versionsThatWrote(metadata, key).at(-1) ?? 0) > delivered) return true;
    if (changes.some(([version, { keys }]) => version > delivered && keys.includes(key))) return true;
    if (!unverified.includes(key)) return false;
    const firstVersionOf = readFirstVersions(metadata, key);
    return delivered <= baseVersion || firstVersionOf(delivered) !== firstVersionOf(currentVersion);
  });
});
