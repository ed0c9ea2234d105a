/** Reads from a path's history what became of the bot's last value for a key. */

import type { KeyName } from '../../core/names/names.ts';
import { readChanges } from './changes.ts';
import type { Dated } from './dates.ts';
import { readRecipe } from './recipes.ts';
import { readFirstVersions } from './values/first-versions.ts';
import { hasOutsideWrites } from './values/records.ts';

/** A recipe alone doesn't show this, because it stays after someone has entered a value or undone the rotation. */
export function hasGeneratedValue(metadata: Dated, key: KeyName): boolean {
  if (readRecipe(metadata, key) === undefined) return false;
  const version = readFirstVersions(metadata, key)(metadata.currentVersion);
  const action = readChanges(metadata).get(version)?.action;
  // The history may lack the version.
  return action === undefined
    ? !hasOutsideWrites(metadata, version - 1, version)
    : action === 'rotate' || action === 'create';
}

/**
 * Whether a workload failed with the value of the key's last rotation, or the bot undid that rotation. If it changed
 * several keys, another may have been at fault, so it doesn't count while this key's value is still in use.
 */
export function lastRotationBrokeApp(metadata: Dated, key: KeyName): boolean {
  const changes = readChanges(metadata);
  const rotations = [...changes].filter(([, { action, keys }]) => action === 'rotate' && keys.includes(key));
  const version = Math.max(0, ...rotations.map(([each]) => each));
  const change = changes.get(version);
  if (change === undefined) return false;
  if (changes.get(version + 1)?.action === 'rollback') return true;
  if (change.outcome !== 'failing') return false;
  return change.keyCount === 1 || readFirstVersions(metadata, key)(metadata.currentVersion) !== version;
}
