/** Finds a version that is still needed, and that Vault's limit on versions would drop within the next writes. */

import type { VaultPath } from '../../core/names/names.ts';
import { readKeysOfVersions } from '../../keys/selection/versions.ts';
import { findDroppedWorkingVersion } from '../../keys/state/assess.ts';
import { keyStatesOf, setupOf } from '../../keys/state/read.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { findMissingProofsOfPath } from '../leaks/missing-proofs.ts';
import type { DroppedVersion } from '../write/state.ts';
import type { PathMetadata } from './change.ts';

interface Writes {
  readonly path: VaultPath;
  readonly metadata: PathMetadata;
  /** The mount's `max_versions`, if it is known. */
  readonly mountLimit: number | undefined;
  readonly count: number;
}

/** Only reads the names of keys, and only of a version that would be dropped. */
export async function findDroppedVersion(
  context: Omit<PlanContext, 'secrets' | 'settings'>,
  { path, metadata, mountLimit, count }: Writes,
): Promise<DroppedVersion | undefined> {
  const { currentVersion, ownMaxVersions = 0 } = metadata;
  // Vault applies the larger of the two limits.
  const maxVersions =
    (mountLimit !== undefined && Math.max(ownMaxVersions, mountLimit)) || metadata.maxVersions;
  const states = keyStatesOf(setupOf(context, path), metadata);
  const working = findDroppedWorkingVersion(states, { currentVersion, maxVersions }, count);
  if (working !== undefined) return working;
  const dropped = metadata.versions.filter(
    ({ version }) => version < currentVersion && version <= currentVersion + count - maxVersions,
  );
  const keys = await readKeysOfVersions(context, path, dropped, ({ problem }) =>
    context.addNote?.('keys-unlisted', problem),
  );
  const needed = await findMissingProofsOfPath(context, path, metadata, keys);
  const old = needed.find(({ code }) => code === 'protects-data');
  return old && { key: old.key, version: old.version, protectsData: true };
}
