/**
 * Starts the simulated homelab with several clusters. The bot runs in the cluster `production`. That cluster is
 * listed last in the configuration, so a change is rolled out to it last.
 */

import { writeFile } from 'node:fs/promises';
import { stringify } from 'yaml';
import { clusterDigest } from '../../src/core/cluster-digest.ts';
import { grants } from '../configuration.ts';
import { gitHostSeed, otherClusterFiles } from '../git-host/seed.ts';
import { homelabs } from '../homelabs.ts';
import type { Manifest } from '../kubernetes/api/kube-object.ts';
import { installWorker } from '../kubernetes/worker/install.ts';
import { homelab, type VaultSeed } from '../vault/seed.ts';
import { startVault, type VaultStandIn } from '../vault/stand-in.ts';
import { accountOf, startWorld, type World, type WorldOptions } from '../world.ts';
import { appsDirectory, type RemoteCluster, startRemoteCluster, withServerSuffix } from './remote-cluster.ts';
import { previewSecret, remoteObjects, remoteSecrets } from './seed.ts';

/**
 * Whether the clusters share one Vault and KV mount, have a Vault each, or have a mount each in one Vault. In all
 * three cases, every cluster's ClusterSecretStore has the same in-cluster Vault address. A Vault or mount that
 * belongs to one remote cluster is named after that cluster.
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

/** The mocks of a setup with several clusters. The inherited `kubernetes` and `vault` belong to `production`. */
export interface ClustersWorld extends World {
  /**
   * The clusters other than `production`, in the order in which changes reach them: `staging`, `staging-2` and so on.
   */
  readonly remotes: readonly RemoteCluster[];
  /** The `clusters` section of the configuration. */
  readonly clusterEntries: readonly object[];
}

/**
 * Starts the mocks, and writes a bot configuration that lists every cluster. Each permission grant in that
 * configuration applies to all clusters.
 */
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
  installWorker(world.kubernetes, configuration);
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

/**
 * Adds the custom metadata that the bot writes after it has verified that a secret's newest version reached these
 * clusters. Only secrets with `writtenBy`, which simulate earlier writes by the bot, get this metadata.
 */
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

/**
 * Starts a separate Vault for a remote cluster. This Vault checks login tokens against the bot's own cluster, not the
 * remote one, because the bot logs in to every Vault with a ServiceAccount token from its own cluster.
 */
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
