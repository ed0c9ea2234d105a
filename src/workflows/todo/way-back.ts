/** Finds the version that last worked for the items about an ExternalSecret or a Secret, from the cached facts. */

import type { UnmetReference } from '../../changes/apps/unmet.ts';
import { findLastWithKeys } from '../../changes/way-back/read.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { PathFacts } from '../../keys/catalog/path-facts.ts';
import { type WayBack, wayBackOfApp, wayBackOfSync } from '../../keys/state/way-back.ts';

type FactsByPath = ReadonlyMap<string, PathFacts>;

export function wayBackOfFailure(reader: SyncedSecret, facts: FactsByPath, now: number): WayBack | undefined {
  const paths = pathsOf(reader).flatMap((path) => {
    const metadata = facts.get(path)?.metadata;
    return metadata === undefined ? [] : { path, metadata };
  });
  return wayBackOfSync(reader, paths, now);
}

/** Undefined unless a pod is stuck on a key that an earlier version had. */
export function wayBackOfUnmet(
  unmet: readonly UnmetReference[],
  facts: FactsByPath,
  now: number,
): WayBack | undefined {
  const stuck = unmet.filter(({ isStuck }) => isStuck);
  const [readers, keys] = [stuck.flatMap((each) => each.readers), stuck.flatMap((each) => each.keys)];
  for (const path of readers.flatMap(pathsOf)) {
    const found = facts.get(path);
    const lastWithKeys = findLastWithKeys(readers, found?.formerKeys ?? [], keys);
    if (found && lastWithKeys !== undefined)
      return wayBackOfApp({ path, metadata: found.metadata }, now, lastWithKeys);
  }
  return undefined;
}
