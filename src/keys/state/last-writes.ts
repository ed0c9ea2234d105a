/** Says in which version the bot last wrote a key, to tell whether another key has changed since. */

import type { KeyName } from '../../core/names/names.ts';
import { readChanges, versionsThatChanged } from '../metadata/changes.ts';
import type { Dated } from '../metadata/dates.ts';
import { versionsThatWrote } from '../metadata/values/records.ts';
import { readVersionRecords } from '../metadata/versions.ts';

/** Returns 0 if no write is known. */
export function lastWriteOf(metadata: Dated, key: KeyName): number {
  return Math.max(0, ...versionsThatChanged(metadata, key), ...versionsThatWrote(metadata, key));
}

/**
 * Lists the bot's latest rotations and entered values, newest first. It stops at a restore or at someone else's write,
 * because those may have changed every key.
 */
export function findLatestReplacements(
  metadata: Dated,
): readonly { readonly version: number; readonly keys: readonly KeyName[] }[] {
  const changes = readChanges(metadata);
  const recorded = new Set(readVersionRecords(metadata).map(({ version }) => version));
  const found = [];
  for (let version = metadata.currentVersion; version > 1; version -= 1) {
    const change = changes.get(version);
    if (change === undefined ? !recorded.has(version) : change.restores !== undefined) break;
    if (change?.action === 'rotate' || change?.action === 'set') found.push({ version, keys: change.keys });
  }
  return found;
}
