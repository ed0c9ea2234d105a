/** Works out which versions hold the same value of a key. The bot can't read values, so it goes by its own writes. */

import { KeyName } from '../../../core/names/names.ts';
import { readChanges } from '../changes.ts';
import { readRotationTimes } from '../dates.ts';
import type { StoredEntries } from '../lists.ts';
import { readLastRestore } from '../restores.ts';
import { readVersionRecords } from '../versions.ts';

/** Maps a version to the oldest one that is known to hold the same value. */
export type FirstVersionOf = (version: number) => number;

/** A version that someone else wrote may have changed any key, so it starts a new value. */
export function readFirstVersions(metadata: StoredEntries, key: KeyName): FirstVersionOf {
  const changes = readChanges(metadata);
  const writtenAt = new Map(
    readVersionRecords(metadata).flatMap(({ version, actor, at }) =>
      actor === '?' ? [] : [[version, Date.parse(at)] as const],
    ),
  );
  const lastRestore = readLastRestore(metadata);
  const keyWrittenAt = readRotationTimes(metadata).get(key) ?? 0;

  function copiedFrom(version: number): number | undefined {
    const at = writtenAt.get(version);
    if (at === undefined) return undefined;
    const change = changes.get(version);
    const restores = lastRestore?.version === version ? lastRestore.restores : change?.restores;
    if (restores !== undefined) return restores < version ? restores : undefined;
    return hasKept(version, at) ? version - 1 : undefined;
  }

  function hasKept(version: number, at: number): boolean {
    const { keys, keyCount } = changes.get(version) ?? { keys: [] };
    if (keys.some((each) => key === each || key.startsWith(`${each}.`))) return false;
    // The list of changes has limited room. The key's date only helps after the last restore, which sets dates back.
    return keys.length === keyCount || (keyWrittenAt < at && (lastRestore?.version ?? 0) < version);
  }

  return function firstVersionOf(version): number {
    const source = copiedFrom(version);
    return source === undefined ? version : firstVersionOf(source);
  };
}
