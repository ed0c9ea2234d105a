/** The lock that keeps two operations from changing the same place in Vault at once. */

import type { Lock } from '../engine/operation.ts';
import type { Vault } from '../ports/vault.ts';

type LockedVault = Pick<Vault, 'identity' | 'mainIdentity'>;

/** `place` is a KV path or a role's credentials path. `what` is shown to a user who has to wait for the lock. */
export function vaultLock(vault: LockedVault, place: string, what: string): Lock {
  return { key: vaultLockKey(vault, place), what };
}

/** Other releases use the same keys during an upgrade, so the format must not change. */
export function vaultLockKey(vault: LockedVault, place: string): string {
  // A role is the same one from every KV mount of its Vault.
  const isRole = place.includes('/static-creds/');
  return `${(isRole ? vault.mainIdentity : undefined) ?? vault.identity}/${place}`;
}
