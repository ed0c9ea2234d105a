/** Finds the keys that still have the value which an automatic undo brought back. */

import type { KeyName } from '../../core/names/names.ts';
import { readChanges } from './changes.ts';
import type { Dated } from './dates.ts';
import { readLastRestore } from './restores.ts';
import { readFirstVersions } from './values/first-versions.ts';

/** Maps each key to the version of its rotation that was undone. */
export function findUndoneRotations(metadata: Dated): ReadonlyMap<KeyName, number> {
  if (readLastRestore(metadata) === undefined) return new Map();
  const changes = readChanges(metadata);
  const hasValueOf = (version: number, key: KeyName): boolean => {
    const firstVersionOf = readFirstVersions(metadata, key);
    return firstVersionOf(metadata.currentVersion) === firstVersionOf(version);
  };
  return new Map(
    [...changes].flatMap(([version, { action, keys }]) =>
      action === 'rotate' && changes.get(version + 1)?.action === 'rollback'
        ? keys.filter((key) => hasValueOf(version + 1, key)).map((key) => [key, version] as const)
        : [],
    ),
  );
}
