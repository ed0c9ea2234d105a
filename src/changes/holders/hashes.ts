/** Keeps a key unverified if a generated value has replaced the hash of a password. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import type { Ports } from '../../engine/operation.ts';
import type { StoredEntries } from '../../keys/metadata/lists.ts';
import { isFullyConfirmed } from '../../keys/metadata/locations.ts';
import { readRecipe } from '../../keys/metadata/recipes.ts';
import { findUnverifiedWrites } from '../../keys/metadata/unverified-writes.ts';
import { findNamesInUse } from '../../keys/selection/names-in-use.ts';
import { type OtherHolder, unverifiableHolder } from '../delivery/state.ts';

export function findHashKeys(
  ports: Pick<Ports, 'secretSync' | 'workloads'>,
  path: VaultPath,
  keys: readonly KeyName[],
): readonly KeyName[] {
  return findNamesInUse(ports, path, keys).flatMap(({ key, isHash }) => (isHash ? key : []));
}

export interface ReplacedKeys {
  readonly target: string;
  readonly path: VaultPath;
  /** The keys whose values are replaced. */
  readonly keys: readonly KeyName[];
  readonly metadata: StoredEntries;
}

/** Leaves out the keys for which someone has confirmed that any value will do. */
export function findUnconfirmedHashes(
  ports: Pick<Ports, 'secretSync' | 'workloads'>,
  { path, keys, metadata }: Omit<ReplacedKeys, 'target'>,
): readonly KeyName[] {
  return findHashKeys(ports, path, keys).filter((key) => !isFullyConfirmed(metadata, key));
}

/** The app stays ready although nobody can log in, so its pods can't verify such a key. */
export function findReplacedHashes(
  ports: Pick<Ports, 'secretSync' | 'workloads'>,
  { target, path, keys, metadata }: ReplacedKeys,
): readonly OtherHolder[] {
  return findUnconfirmedHashes(ports, { path, keys, metadata }).map((key) =>
    unverifiableHolder({ kind: '', name: key, reason: { code: 'password-hash', target, path, key } }),
  );
}

/** Running pods don't verify a generated hash later either. */
export function findUnverifiedHashes(
  ports: Pick<Ports, 'secretSync' | 'workloads'>,
  target: string,
  { path, metadata }: { readonly path: VaultPath; readonly metadata: SecretMetadata },
): readonly OtherHolder[] {
  const written = findUnverifiedWrites(metadata)?.keys ?? [];
  const keys = written.filter((key) => readRecipe(metadata, key) !== undefined);
  return keys.length === 0 ? [] : findReplacedHashes(ports, { target, path, keys, metadata });
}
