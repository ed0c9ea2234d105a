/** Works out which of the stores' KV mounts the bot manages. */

import { VaultMount } from '../core/names/names.ts';
import { isSameVault } from '../core/names/vault-address.ts';
import { listSome } from '../core/ports/doctor.ts';
import type { VaultStore } from '../core/ports/survey.ts';
import { trimSlashes } from '../core/text.ts';
import { addressesOf, allVaults, mountsOf } from './config/fleet-layout.ts';
import type { Configuration } from './config/schema/schema.ts';
import { maxOtherMounts } from './config/schema/vault.ts';

export function storeName({ namespace, name }: VaultStore): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

export function countPaths({ reads }: VaultStore): number {
  return new Set(reads.map(({ path }) => path)).size;
}

export function sharesVault(one: VaultStore, other: VaultStore): boolean {
  return (
    isSameVault(one.server, other.server) &&
    trimSlashes(one.vaultNamespace) === trimSlashes(other.vaultNamespace)
  );
}

/** Returns the other KV v2 mounts that stores read in the same Vault as `main`. */
export function findOtherMounts(main: VaultStore, stores: readonly VaultStore[]): readonly string[] {
  const mounts = stores
    .filter((store) => store.version === 'v2' && sharesVault(store, main))
    .flatMap(({ mount = '' }) => VaultMount.safeParse(trimSlashes(mount)).data ?? [])
    .filter((mount) => mount !== trimSlashes(main.mount ?? 'kv'));
  return [...new Set(mounts)].toSorted().slice(0, maxOtherMounts);
}

/** Names the stores that the configuration leaves out, with one line for each reason. */
export function describeOmittedStores(
  configuration: Configuration,
  stores: readonly VaultStore[],
): readonly string[] {
  return [...Map.groupBy(stores, (store) => whyOmitted(configuration, store))].flatMap(([why, omitted]) =>
    why === undefined
      ? []
      : `▲ The bot won’t manage the secrets from ${listSome(omitted.map((each) => `${each.kind} ${storeName(each)}`))}: ${why}.`,
  );
}

function whyOmitted(
  configuration: Configuration,
  { server, vaultNamespace, mount, version }: VaultStore,
): string | undefined {
  const vault = allVaults(configuration).find(
    (each) =>
      trimSlashes(each.namespace ?? '') === trimSlashes(vaultNamespace) &&
      addressesOf(each).some((address) => isSameVault(address, server)),
  );
  if (version === 'v1') return 'the bot requires KV v2';
  if (vault === undefined)
    return `${new URL(server).origin}${vaultNamespace && ` (namespace ${vaultNamespace})`} isn’t configured. Add it to \`vaults\`, or to vault.knownAs if it is the same Vault under another URL`;
  return mount === undefined || mountsOf(vault).some((each) => each === trimSlashes(mount))
    ? undefined
    : `the mount ${mount} isn’t in otherMounts`;
}
