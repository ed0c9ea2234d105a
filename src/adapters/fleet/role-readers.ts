/**
 * Assigns each ExternalSecret that reads a database role to one KV mount. A role belongs to the whole Vault, so such
 * an ExternalSecret appears in the index of every mount. The choice matters if it alternates between two database
 * logins: only the mount whose metadata names the active login can tell which password is in use.
 */

import type { SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';

/**
 * Wraps `port` so that `externalSecrets` leaves out the ExternalSecrets that read a database role but are assigned to
 * another mount. Lookups by name or role still find them. `mounts` has one cluster's ports for all mounts of the
 * Vault, including `port`. An ExternalSecret that reads none of these mounts is assigned to the first.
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
  return secret !== undefined && (secret.reads.length > 0 || secret.userPair !== undefined);
}
