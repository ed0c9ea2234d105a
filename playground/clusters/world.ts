/** Starts the simulated homelab with several clusters. The bot runs in `production`, which is last in rollout order. */

import { writeFile } from 'node:fs/promises';
import { stringify } from 'yaml';
import { clusterDigest } from '../../src/core/cluster-digest.ts';
import { grants } from '../configuration.ts';
import { gitHostSeed, otherClusterFiles } from '../git-host/seed.ts';
import { homelabs } from '../homelabs.ts';
import type { Manifest } from '../kubernetes/api/kube-object.ts';
import type { VaultSeed } from '../vault/seed.ts';
import { homelab } from '../vault/seed.ts';
import type { VaultStandIn } from '../vault/stand-in.ts';
import { startVault } from '../vault/stand-in.ts';
import type { World, WorldOptions } from '../world.ts';
import { accountOf, startWorld } from '../world.ts';
import type { RemoteCluster } from './remote-cluster.ts';
import { appsDirectory, startRemoteCluster, withServerSuffix } from './remote-cluster.ts';
import { previewSecret, remoteObjects, remoteSecrets } from './seed.ts';

/**
 * How the clusters get their secrets. In every shape, all stores have the same in-cluster address. A remote
 * cluster's own Vault or mount has the cluster's name.
 */
export type FleetShape = 'shared-vault' | 'vault-per-cluster' | 'mount-per-cluster';

export interface ClustersOptions extends WorldOptions {
  /** The number of clusters, including production. Default: 2. */
  readonly clusters?: number;
  /** Default: `shared-vault`. */
  readonly shape?: FleetShape;
  /** Further objects for each remote cluster. */
  readonly remoteObjects?: readonly Manifest[];
  /** Further secrets for a remote cluster's own Vault or mount. */
  readonly remoteSecrets?: VaultSeed;
}

/** The `kubernetes` and `vault` of the world are those of production. */
export interface ClustersWorld extends World {
  /** In rollout order: `staging`, `staging-2` and so on. */
  readonly remotes: readonly RemoteCluster[];
  /** The `clusters` section of the configuration. */
  readonly clusterEntries: readonly object[];
}

/** Starts the mocks, and writes a configuration that lists every cluster. Its grants cover all of them. */
export async function startClustersWorld(options: ClustersOptions = {}): Promise<ClustersWorld> {
  const { clusters = 2, shape = 'shared-vault' } = options;
  const names = Array.from({ length: clusters - 1 }, (_, at) => (at === 0 ? 'staging' : `staging-${at + 1}`));
  const world = await startWorld({ ...options, ...seedsOf(names, options) });
  const remotes = await Promise.all(
    names.map(async (name) => {
      const mount = mountOfCluster(name, options);
      const vault = shape === 'vault-per-cluster' ? await startOwnVault(world, name, options) : world.vault;
      const objects = [...remoteObjects(mount), ...(options.remoteObjects ?? [])];
      return startRemoteCluster(world, { name, vault, mount, objects }, options);
    }),
  );
  const withOwnVault = remotes.filter(({ vault }) => vault !== world.vault);
  const clusterEntries = [
    ...remotes.map((remote) => clusterEntry(remote, shape)),
    { name: 'production', local: true, ...(shape === 'mount-per-cluster' && { mounts: ['kv'] }) },
  ];
  const configuration = {
    ...world.configuration,
    ...vaultSections(world, remotes, shape),
    clusters: clusterEntries,
    grants: grants.map((grant) => ({ ...grant, clusters: ['*'] })),
    ...options.configuration,
  };
  await writeFile(world.config, stringify(configuration));
  return {
    ...world,
    configuration,
    remotes,
    clusterEntries,
    async close() {
      await Promise.all([...remotes, ...withOwnVault.map(({ vault }) => vault)].map((each) => each.close()));
      await world.close();
    },
  };
}

function mountOfCluster(cluster: string, { shape }: ClustersOptions): string {
  return shape === 'mount-per-cluster' ? cluster : 'kv';
}

function ownSecrets(cluster: string, options: ClustersOptions): VaultSeed {
  return verifiedIn([cluster], [...remoteSecrets, ...(options.remoteSecrets ?? [])]);
}

/** Records that the bot verified the newest versions in these clusters. */
function verifiedIn(clusters: readonly string[], seed: VaultSeed): VaultSeed {
  return seed.map((secret) => {
    const stamp = { 'chatelaine-proven-clusters': `v${secret.version}|${clusterDigest(clusters)}` };
    return secret.writtenBy === undefined ? secret : { ...secret, custom: { ...secret.custom, ...stamp } };
  });
}

/** Returns the initial contents of the main Vault and of the Git repository. */
function seedsOf(names: readonly string[], options: ClustersOptions): WorldOptions {
  const { shape = 'shared-vault', vaultSeed = homelab } = options;
  const files = names.flatMap((name) => {
    const externalSecrets = remoteObjects(mountOfCluster(name, options)).filter(
      ({ kind }) => kind === 'ExternalSecret',
    );
    return Object.entries(otherClusterFiles(appsDirectory(name), externalSecrets));
  });
  const mounts = shape === 'mount-per-cluster' ? names : [];
  return {
    gitSeed: {
      ...gitHostSeed,
      files: { ...homelabs[options.deployer ?? 'flux'].files(), ...Object.fromEntries(files) },
    },
    vaultSeed:
      shape === 'shared-vault'
        ? verifiedIn([...names, 'production'], [...vaultSeed, previewSecret])
        : vaultSeed,
    otherMounts: Object.fromEntries(mounts.map((name) => [name, ownSecrets(name, options)])),
  };
}

/** The bot logs in to every Vault with the token of its own cluster. */
function startOwnVault(world: World, cluster: string, options: ClustersOptions): Promise<VaultStandIn> {
  return startVault({
    ...withServerSuffix(options, cluster),
    seed: ownSecrets(cluster, options),
    reviewToken: async (jwt) => accountOf(world.kubernetes, jwt),
  });
}

function clusterEntry({ name, connection, mount }: RemoteCluster, shape: FleetShape): object {
  const file = (base: string): string => `${appsDirectory(name)}/{namespace}/{app}/app/${base}.yaml`;
  const paths = {
    bootstrap: file('secret.sops'),
    infrastructure: file('externalsecret'),
    application: file('externalsecret'),
    certificate: file('certificate'),
  };
  return {
    name,
    ...connection,
    ...(shape === 'vault-per-cluster' && { vaults: [name] }),
    ...(shape === 'mount-per-cluster' && { mounts: [mount] }),
    gitops: { paths },
  };
}

function vaultSections(world: World, remotes: readonly RemoteCluster[], shape: FleetShape): object {
  const { vault: main } = world.configuration as { readonly vault: object };
  if (shape === 'shared-vault') return {};
  if (shape === 'mount-per-cluster')
    return { vault: { ...main, otherMounts: remotes.map(({ mount }) => mount) } };
  return {
    vault: { ...main, name: 'production' },
    vaults: remotes.map(({ name, vault }) => ({
      ...main,
      name,
      address: vault.url,
      replicas: vault.replicas.map((replica) => ({ name: replica.name, address: replica.url })),
    })),
  };
}
