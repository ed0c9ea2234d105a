/** Opens the connections to every configured cluster and Vault. */

import type { VaultAdapter } from './clients/vault/connect.ts';
import { allVaults, fullLayoutOf, mountsOf } from './config/fleet-layout.ts';
import type { StartOptions } from './connect.ts';
import { clusterOptions, identityOf, openVault } from './connect.ts';
import type { ClusterName } from './core/names.ts';
import type { KubernetesAdapter } from './integrations/connect.ts';
import { connectKubernetes } from './integrations/connect.ts';
import type { FleetMount } from './ports/fleet.ts';

type MountName = Pick<FleetMount, 'vault' | 'mount'>;

export interface FleetConnections {
  vaultOf(mount: MountName): VaultAdapter;
  /** A cluster's ports for one of the mounts that it uses. Without a name, the cluster is the bot's own. */
  clusterOf(name: ClusterName | undefined, mount: MountName): KubernetesAdapter;
  /** The bot's own cluster, for the main mount. Use its Leases and its clock, never those of another cluster. */
  readonly home: KubernetesAdapter;
  readonly main: VaultAdapter;
  /** Logs in to every Vault in the background. The cluster caches are already being filled. */
  start(): void;
  close(): Promise<void>;
}

/** Waits for no server, so one that is down doesn't delay the start. Throws config-invalid. */
export async function connectFleet(options: StartOptions): Promise<FleetConnections> {
  const { configuration } = options.loaded;
  const layout = fullLayoutOf(configuration);
  const logins: VaultAdapter[] = [];
  const vaults = new Map<string, VaultAdapter>();
  const clusters = new Map<string, KubernetesAdapter>();
  for (const section of allVaults(configuration)) {
    const login = openVault(options, section === configuration.vault ? undefined : section);
    logins.push(login);
    for (const mount of mountsOf(section)) {
      const name = { vault: section.name, mount };
      const vault = login.withMount(mount);
      vaults.set(keyOf(name), vault);
      const users = layout.mounts.find((each) => keyOf(each) === keyOf(name))?.clusters ?? [];
      for (const cluster of layout.home === undefined ? [undefined] : users) {
        const remote = configuration.clusters.find((entry) => entry.name === cluster && !entry.local);
        const adapter = await connectKubernetes({
          ...clusterOptions(options, remote),
          vault: identityOf(section, mount),
          replication: vault.replication,
        });
        clusters.set(keyOf(name, cluster), adapter);
      }
    }
  }
  const vaultOf = (mount: MountName): VaultAdapter => lookUp(vaults, keyOf(mount));
  const clusterOf = (name: ClusterName | undefined, mount: MountName): KubernetesAdapter =>
    lookUp(clusters, keyOf(mount, name ?? layout.home));
  return {
    vaultOf,
    clusterOf,
    home: clusterOf(layout.home, layout.main),
    main: vaultOf(layout.main),
    start() {
      for (const login of logins) login.start();
    },
    async close() {
      await Promise.all([...logins, ...clusters.values()].map((each) => each.close()));
    },
  };
}

function keyOf({ vault, mount }: MountName, cluster?: ClusterName): string {
  return `mount ${mount} of Vault ${vault}${cluster === undefined ? '' : ` in cluster ${cluster}`}`;
}

function lookUp<Adapter>(adapters: ReadonlyMap<string, Adapter>, key: string): Adapter {
  const adapter = adapters.get(key);
  if (adapter === undefined) throw new Error(`The configuration has no ${key}`);
  return adapter;
}
