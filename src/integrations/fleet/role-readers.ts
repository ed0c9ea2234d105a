/**
 * Assigns each ExternalSecret that reads a database role to one KV mount. A role belongs to the whole Vault, so every
 * mount's index has its readers. Only the mount that holds a dual login's metadata can tell which password is in use.
 */

import type { SecretSync, SyncedSecret } from '../../ports/secret-sync.ts';

/**
 * Leaves the readers that belong to another mount out of `externalSecrets`. Lookups by name or role still find them.
 * `mounts` has one cluster's ports for all mounts of the Vault, including `port`. The first is the default.
 */
export function withoutForeignRoleReaders(port: SecretSync, mounts: readonly SecretSync[]): SecretSync {
  if (mounts.length < 2) return port;
  const belongsHere = (secret: SyncedSecret): boolean =>
    readsMount(secret) ||
    (secret.staticRoles ?? secret.dynamicRoles) === undefined ||
    (mounts.find((each) => readsMount(each.externalSecret(secret))) ?? mounts[0]) === port;
  const filtered = new WeakMap<readonly SyncedSecret[], readonly SyncedSecret[]>();
  return {
    ...port,
    externalSecrets() {
      const all = port.externalSecrets();
      const own = filtered.get(all) ?? all.filter(belongsHere);
      filtered.set(all, own);
      return own;
    },
  };
}

function readsMount(secret: SyncedSecret | undefined): boolean {
  return secret !== undefined && (secret.reads.length > 0 || secret.dualLogin !== undefined);
}
