/** The lock that keeps two operations from changing the same place in Vault at once. */

import type { Vault } from '../../core/ports/vault.ts';
import type { Lock } from '../../engine/operation.ts';

type LockedVault = Pick<Vault, 'identity' | 'mainIdentity'>;

/** `place` is a KV path or a role's credentials path. `what` is shown to a user who has to wait for the lock. */
export function vaultLock(vault: LockedVault, place: string, what: string): Lock {
  return { key: vaultLockKey(vault, place), what };
}

/**
 * Builds the lock's key. Its format must not change, because during an upgrade, pods of two releases must derive the
 * same key.
 */
export function vaultLockKey(vault: LockedVault, place: string): string {
  // A database role belongs to the Vault server and not to a KV mount, so its lock key must be the same from every
  // mount.
  const isRole = place.includes('/static-creds/');
  return `${(isRole ? vault.mainIdentity : undefined) ?? vault.identity}/${place}`;
}
