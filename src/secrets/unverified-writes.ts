/** Works out from a path's metadata which keys the bot has written since the last verified version. */

import { PropertyName } from '../core/names.ts';
import type { SecretMetadata } from '../ports/vault.ts';
import { readRotationTimes } from './rotation-policy.ts';
import { readVerifiedVersion, readVersionRecords } from './version-metadata.ts';

export interface UnverifiedWrites {
  /** The newest version that was verified, or that the bot didn't write. */
  readonly baseVersion: number;
  /** The keys that the bot has written since that version. */
  readonly keys: readonly PropertyName[];
}

/** Returns undefined if there are no such writes, or if the metadata doesn't show their keys. */
export function findUnverifiedWrites({
  currentVersion,
  custom,
}: SecretMetadata): UnverifiedWrites | undefined {
  const verified = readVerifiedVersion(custom);
  const times: number[] = [];
  for (const { version, actor, at } of readVersionRecords(custom)) {
    if (version !== currentVersion - times.length || version === verified || actor === '?') break;
    times.push(Date.parse(at));
  }
  const baseVersion = currentVersion - times.length;
  const rotations = [...readRotationTimes(custom)];
  // A write records its version and its keys with the same time, so the newest version must match some key.
  if (baseVersion < 1 || !rotations.some(([, at]) => at === times[0])) return undefined;
  const since = Math.min(...times);
  // A key counts unless it is known to be older, so a time that can't be parsed includes it.
  const names = rotations.filter(([, at]) => !(at < since)).map(([name]) => name);
  const keys = PropertyName.array().safeParse(names).data;
  return keys && { baseVersion, keys };
}
