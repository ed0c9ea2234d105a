/** Works out a configuration from the stores in the user's cluster, for the CLI without a configuration file. */

import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { isSameVault } from '../../core/names/vault-address.ts';
import type { VaultStore } from '../../core/ports/survey.ts';
import { trimSlashes } from '../../core/text.ts';
import { permissionNames } from '../../engine/permissions/permissions.ts';
import type { LoadedConfiguration } from '../../setup/config/load.ts';
import { Configuration } from '../../setup/config/schema/schema.ts';
import { countPaths, findOtherMounts, sharesVault } from '../../setup/store-mounts.ts';

/** What the user's shell says about Vault. */
export interface OwnVault {
  readonly address: string | undefined;
  readonly namespace: string | undefined;
  /** The stores' URL for `address`, if the user has named it. */
  readonly storeAddress?: string | undefined;
}

export interface Discovery {
  readonly loaded: LoadedConfiguration;
  /** A store of the chosen Vault. */
  readonly store: VaultStore;
  /** One store for each of the other Vaults. */
  readonly otherVaults: readonly VaultStore[];
}

/** Whether the stores can only be judged by what the ExternalSecrets read through them. */
export function needsReads(stores: readonly VaultStore[]): boolean {
  const [first] = stores;
  return stores.some(
    (each) => each.mount === undefined || (first !== undefined && !sharesVault(each, first)),
  );
}

/** Chooses the Vault that the user's shell names, or else the one with the most paths. Throws config-invalid. */
export function discover(stores: readonly VaultStore[], own: OwnVault, context: string): Discovery {
  const usable = stores.filter(({ version, mount }) => version === 'v2' && mount !== undefined);
  const vaults = usable
    .toSorted((one, other) => countPaths(other) - countPaths(one))
    .filter((each, at, all) => all.findIndex((other) => sharesVault(each, other)) === at);
  const pathsIn = (vault: VaultStore): number =>
    countPaths({ ...vault, reads: usable.flatMap((each) => (sharesVault(each, vault) ? each.reads : [])) });
  const [store, ...otherVaults] = vaults.toSorted(
    (one, other) => likeness(other, own) - likeness(one, own) || pathsIn(other) - pathsIn(one),
  );
  if (store === undefined) {
    const reason = stores.some(({ version }) => version === 'v1')
      ? ', and Chatelaine doesn’t support KV v1'
      : '';
    throw noStore(context, `has no External Secrets store for a Vault KV v2 mount${reason}`);
  }
  const parsed = Configuration.safeParse({
    vault: {
      address: own.address ?? store.server,
      knownAs: [store.server],
      namespace: trimSlashes(store.vaultNamespace) || undefined,
      mount: trimSlashes(store.mount ?? ''),
      otherMounts: findOtherMounts(store, usable),
      // The schema requires a login. The user's own token takes its place.
      auth: { kubernetes: {} },
    },
  });
  if (!parsed.success) throw noStore(context, 'has a store whose Vault URL or mount isn’t valid');
  const everything = { namespaces: ['*'], clusters: ['*'], may: new Set(permissionNames) };
  const grants = [{ key: 'grants[0]', to: ['terminal'], actors: new Set(['terminal']), ...everything }];
  return {
    loaded: { configuration: parsed.data, grants, secret: () => () => '', env: () => ({}) },
    store,
    otherVaults,
  };
}

function likeness(
  { server, vaultNamespace }: VaultStore,
  { address = '', storeAddress = address, namespace = '' }: OwnVault,
): number {
  const isInNamespace = namespace !== '' && trimSlashes(vaultNamespace) === trimSlashes(namespace);
  return 2 * Number(isSameVault(server, storeAddress)) + Number(isInNamespace);
}

function noStore(context: string, problem: string): ChatelaineError {
  return errorBeforeChange({
    code: 'config-invalid',
    activity: 'looking for Vault',
    problem: `the context ${context} ${problem}`,
    next: 'Choose another cluster with --context NAME, or name a configuration file with --config FILE.',
  });
}
