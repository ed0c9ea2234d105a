/** Decides whether the leak of a version whose keys couldn't be listed still needs an item of its own. */

import type { KeyName } from '../../core/names/names.ts';
import { type Dated, isRotatedSince } from '../metadata/dates.ts';
import { secretKeysAmong } from '../metadata/locations.ts';
import { readValueRecords } from '../metadata/values/records.ts';
import { readUnlistedLeak, type UnlistedLeak } from '../metadata/values/unlisted-leak.ts';
import { pathStateOf } from './path.ts';

/**
 * It is open while a key may have a value from that version, and has no report. An undelete or a copy brings such keys
 * back. `keys` are those of the newest version, and are empty if they can't be listed either.
 */
export function findOpenUnlistedLeak(metadata: Dated, keys: readonly KeyName[]): UnlistedLeak | undefined {
  const leak = readUnlistedLeak(metadata);
  if (leak === undefined) return undefined;
  const isSuperseded = (pathStateOf(metadata).delivered ?? 0) > leak.version;
  if (keys.length === 0) return isSuperseded ? undefined : leak;
  const reported = readValueRecords(metadata).filter(({ leaked = '' }) => leaked >= leak.at);
  const isAccountedFor = (key: KeyName): boolean =>
    reported.some((each) => each.key === key) || (isSuperseded && isRotatedSince(metadata, key, leak.at));
  return secretKeysAmong(metadata, keys).every(isAccountedFor) ? undefined : leak;
}
