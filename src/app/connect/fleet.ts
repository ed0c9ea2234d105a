/** Opens the connections to every configured cluster and Vault. */

import type { VaultAdapter } from '../../adapters/clients/vault/connect.ts';
import { DuplicateVaults } from '../../adapters/clients/vault/duplicate-vaults.ts';
import type { PathsInUse } from '../../adapters/clients/vault/policy-check.ts';
import { connectCluster, type KubernetesAdapter } from '../../adapters/cluster/connect.ts';
import { DuplicateClusters } from '../../adapters/cluster/duplicates.ts';
import { ClusterUsability } from '../../adapters/cluster/usability.ts';
import type { VaultIdentity } from '../../adapters/external-secrets/stores/stores.ts';
import { vaultReadsOf } from '../../adapters/external-secrets/vault-reads.ts';
import type { VaultProduct } from '../../core/cards/shell-command.ts';
import { withLogFields } from '../../core/log.ts';
import type { ClusterName } from '../../core/names/names.ts';
import { clustersOfVault, type FleetLayout, type FleetMount } from '../../core/ports/fleet.ts';
import type { ShortLock } from '../../core/ports/leases.ts';
import { shortLock } from '../../engine/short-lock.ts';
import { addressesOf, allVaults, layoutOf, mountsOf } from '../../setup/config/fleet-layout.ts';
import type { Configuration } from '../../setup/config/schema/schema.ts';
import { clusterOptions, identityOf, openVault, type StartOptions } from './adapters.ts';

type MountName = Pick<FleetMount, 'vault' | 'mount'>;

export interface FleetConnections {
  vaultOf(mount: MountName): VaultAdapter;
  /**
   * Returns the adapter for a cluster, set up for one KV mount of a Vault that the cluster uses. If `name` is
   * undefined, the cluster is the bot's own.
   */
  clusterOf(name: ClusterName | undefined, mount: MountName): KubernetesAdapter;
  /** The bot's own cluster, for the main mount. Use its Leases and its clock, never those of another cluster. */
  readonly home: KubernetesAdapter;
  readonly main: VaultAdapter;
  /**
   * Returns whether the named Vault (by default the main one) is OpenBao or HashiCorp Vault. Undefined until the
   * server has been reached.
   */
  readonly productOf: (vault?: string) => VaultProduct | undefined;
  /**
   * Throws config-invalid if the named Vault turns out to be the same Vault as one listed earlier in the
   * configuration.
   */
  assertUniqueVault(name: string, signal: AbortSignal): Promise<void>;
  /**
   * Starts logging in to every Vault in the background. The clusters need no start: their caches began to fill when
   * they were connected.
   */
  start(): void;
  close(): Promise<void>;
}

/**
 * Creates the connections without waiting for any server to respond, so that a server that is down doesn't delay the
 * bot's start. Throws config-invalid.
 */
export async function connectFleet(options: StartOptions): Promise<FleetConnections> {
  const layout = layoutOf(options.loaded.configuration);
  const { logins, vaults, duplicates } = connectVaults(
    options,
    () => clusterOf(layout.home, layout.main),
    (name) =>
      pathsInUse(
        layout.mounts.filter(({ vault }) => vault === name),
        clusterOf,
      ),
  );
  const clusters = connectClusters(options, layout, vaults);
  const vaultOf = (mount: MountName): VaultAdapter => lookUp(vaults, keyOf(mount));
  const clusterOf = (name: ClusterName | undefined, mount: MountName): KubernetesAdapter =>
    lookUp(clusters, keyOf(mount, name ?? layout.home));
  return {
    vaultOf,
    clusterOf,
    home: clusterOf(layout.home, layout.main),
    main: vaultOf(layout.main),
    productOf: (name) => vaultOf(layout.mounts.find(({ vault }) => vault === name) ?? layout.main).product(),
    assertUniqueVault: (name, signal) => duplicates.assertUnique(name, signal),
    start() {
      for (const login of logins) login.start();
      duplicates.start();
    },
    async close() {
      duplicates.stop();
      await Promise.all([...logins, ...clusters.values()].map((each) => each.close()));
    },
  };
}

function pathsInUse(mounts: readonly FleetMount[], clusterOf: FleetConnections['clusterOf']): PathsInUse {
  let isComplete = true;
  const paths = mounts.flatMap((mount) => {
    const all = (mount.clusters.length === 0 ? [undefined] : mount.clusters).map((name) =>
      clusterOf(name, mount),
    );
    const loaded = all.filter(({ cluster }) => cluster.health().ready);
    isComplete &&= loaded.length === all.length;
    const secrets = loaded.flatMap(({ secretSync }) => secretSync.externalSecrets());
    return vaultReadsOf(secrets, new Set()).paths.map((path) => ({ mount: mount.mount, path }));
  });
  return { paths, isComplete };
}

/** Creates one login for each Vault, and one adapter for each of its mounts. */
function connectVaults(
  options: StartOptions,
  home: () => KubernetesAdapter,
  pathsIn: (vault: string) => PathsInUse,
) {
  const lock: ShortLock = (key, call, work) => shortLock(home().leases, options.clock)(key, call, work);
  const clusterTime = (): number => home().clock.now();
  const { configuration } = options.loaded;
  const duplicates = new DuplicateVaults(options.clock);
  const vaults = new Map<string, VaultAdapter>();
  const logins = allVaults(configuration).map((section) => {
    const { name, namespace } = section;
    const hooks = { lock, clusterTime, pathsInUse: () => pathsIn(name) };
    const login =
      section === configuration.vault
        ? openVault(options, undefined, hooks)
        : openVault({ ...options, log: withLogFields(options.log, { vault: name }) }, section, {
            ...hooks,
            beforeRequest: (signal) => duplicates.assertUnique(name, signal),
          });
    const skipsCheck = configuration.vaults.some((each) => each === section && each.skipDuplicateCheck);
    duplicates.add({ name, namespace, skipsCheck, clusterId: (signal) => login.clusterId(signal) });
    for (const mount of mountsOf(section)) vaults.set(keyOf({ vault: name, mount }), login.withMount(mount));
    return login;
  });
  return { logins, vaults, duplicates };
}

/** Creates one connection for each cluster, and one adapter for each mount of its Vaults. */
function connectClusters(
  options: StartOptions,
  layout: FleetLayout,
  vaults: ReadonlyMap<string, VaultAdapter>,
): ReadonlyMap<string, KubernetesAdapter> {
  const { configuration } = options.loaded;
  const duplicates = new DuplicateClusters(configuration.kubernetes.namespace);
  const adapters = new Map<string, KubernetesAdapter>();
  // Connect the bot's own cluster (`undefined`) first, for two reasons. Only its connection can throw here. And if
  // two entries turn out to be the same cluster, `duplicates` keeps the entry that was added first.
  for (const remote of [undefined, ...configuration.clusters.filter(({ local }) => !local)]) {
    const name = remote?.name ?? layout.home;
    const used = mountsOfVaults(configuration, layout, name);
    const [first, ...others] = used.map(({ mount, identity }) => ({
      vault: identity,
      replication: lookUp(vaults, keyOf(mount)).replication,
    }));
    if (first === undefined) continue;
    const log = name === undefined ? options.log : withLogFields(options.log, { cluster: name });
    const usability = new ClusterUsability(log);
    const onAccount = name && duplicates.add(name, usability);
    const opened = connectCluster({ ...clusterOptions(options, remote), log, usability, onAccount }, [
      first,
      ...others,
    ]);
    for (const [at, { mount }] of used.entries()) adapters.set(keyOf(mount, name), opened[at] ?? opened[0]);
  }
  return adapters;
}

/** Returns all mounts of a cluster's Vaults, each with the URLs by which its secret stores are recognised. */
export function mountsOfVaults(
  configuration: Configuration,
  layout: FleetLayout,
  cluster: ClusterName | undefined,
): readonly { readonly mount: FleetMount; readonly identity: VaultIdentity }[] {
  const mounts = layout.mounts.filter(
    ({ vault }) => cluster === undefined || clustersOfVault(layout, vault).includes(cluster),
  );
  const sections = allVaults(configuration).filter(({ name }) => mounts.some(({ vault }) => vault === name));
  return sections.flatMap((section) => {
    const otherVaults = sections.filter((each) => each !== section).flatMap(addressesOf);
    return mounts
      .filter(({ vault }) => vault === section.name)
      .map((mount) => ({ mount, identity: { ...identityOf(section, mount.mount), otherVaults } }));
  });
}

function keyOf({ vault, mount }: MountName, cluster?: ClusterName): string {
  return `mount ${mount} of Vault ${vault}${cluster === undefined ? '' : ` in cluster ${cluster}`}`;
}

function lookUp<Adapter>(adapters: ReadonlyMap<string, Adapter>, key: string): Adapter {
  const adapter = adapters.get(key);
  if (adapter === undefined) throw new Error(`The configuration has no ${key}`);
  return adapter;
}
