/** Works out from the configuration which clusters use which Vault mounts. */

import type { ClusterName, ResourceName, VaultMount } from '../../core/names/names.ts';
import type { FleetLayout, FleetMount } from '../../core/ports/fleet.ts';
import type { ClusterEntry } from './schema/clusters.ts';
import type { Gitops } from './schema/gitops.ts';
import type { Configuration } from './schema/schema.ts';
import type { VaultSection } from './schema/vault.ts';

type FleetSections = Pick<Configuration, 'vault' | 'vaults' | 'clusters'>;

/** Returns the configured clusters and KV mounts, and which clusters use each mount. */
export function layoutOf(configuration: FleetSections): FleetLayout {
  // Treat a `clusters` list with a single entry like an empty one: names are only needed to tell several clusters
  // apart.
  const entries = configuration.clusters.length > 1 ? configuration.clusters : [];
  const clusters = entries.map(({ name }) => name);
  const describe = (vault: VaultSection, mount: VaultMount): FleetMount => ({
    vault: vault.name,
    mount,
    clusters: entries
      .filter((entry) => vaultNamesOf(configuration, entry).includes(vault.name))
      .filter(({ mounts }) => mounts?.includes(mount) ?? true)
      .map(({ name }) => name),
  });
  const main = describe(configuration.vault, configuration.vault.mount);
  const others = allVaults(configuration)
    .flatMap((vault) => mountsOf(vault).map((mount) => describe(vault, mount)))
    .slice(1);
  const position = ({ clusters: [first] }: FleetMount): number =>
    first === undefined ? 0 : clusters.indexOf(first);
  return {
    clusters,
    home: entries.find(({ local }) => local)?.name,
    mounts: [main, ...others].toSorted((a, b) => position(a) - position(b)),
    main,
  };
}

/** The main Vault, followed by the entries of `vaults`. */
export function allVaults({ vault, vaults }: FleetSections): readonly VaultSection[] {
  return [vault, ...vaults];
}

export function mountsOf({ mount, otherMounts }: VaultSection): readonly VaultMount[] {
  return [mount, ...otherMounts];
}

export function addressesOf({ address, knownAs }: VaultSection): readonly string[] {
  return [address, ...knownAs];
}

export function vaultNamesOf({ vault }: FleetSections, entry: ClusterEntry): readonly string[] {
  return entry.vaults ?? [vault.name];
}

interface ClusterGitops extends Gitops {
  readonly store: Required<NonNullable<Gitops['store']>>;
  /** If false, `store` is only the one to prefer when nothing suggests another. */
  readonly isStoreChosen: boolean;
}

/** The `gitops` settings with a cluster's overrides applied. Without a name, the cluster is the bot's own. */
export function gitopsOf(
  { gitops, clusters }: Pick<Configuration, 'gitops' | 'clusters'>,
  cluster?: ClusterName,
): ClusterGitops {
  const own = gitopsOverridesOf({ clusters }, cluster);
  return {
    ...gitops,
    ...own,
    paths: { ...gitops.paths, ...own?.paths },
    store: { kind: 'ClusterSecretStore', name: 'vault' as ResourceName, ...gitops.store, ...own?.store },
    isStoreChosen: (gitops.store ?? own?.store) !== undefined,
  };
}

function gitopsOverridesOf(
  { clusters }: Pick<Configuration, 'clusters'>,
  cluster?: ClusterName,
): ClusterEntry['gitops'] {
  return clusters.find(({ name, local }) => (cluster === undefined ? local : name === cluster))?.gitops;
}
