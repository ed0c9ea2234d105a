/** Assembles a test cluster from real servers. */

import { join } from 'node:path';
import { CoreV1Api, type KubeConfig } from '@kubernetes/client-node';
import { z } from 'zod';
import { type Api, openApi } from './api.ts';
import { type ArgoCd, startArgoCd } from './argo-cd.ts';
import { startCertManager } from './cert-manager.ts';
import { type Databases, startDatabases } from './cloudnative-pg.ts';
import { kubeConfig, serviceAddress, startControlPlane } from './control-plane.ts';
import { type Flux, startFlux } from './flux.ts';
import { type Gitea, startGitea } from './gitea.ts';
import { filesOf } from './locate.ts';
import { applyCrds, applyManifests, type Manifest, readManifests } from './manifests.ts';
import { startOperator, withoutGenerators } from './operator.ts';
import { openProcesses, type Processes, type Running } from './processes.ts';
import { type RaftVault, startRaftVault } from './raft-vault.ts';
import { setUpNewVault, setUpVault } from './set-up-vault.ts';
import { startHashicorpVault, startVault, type Vault } from './vault.ts';

const manifests = join(import.meta.dirname, '../../../manifests');

/** A ServiceAccount of the cluster. */
export interface Account {
  readonly namespace: string;
  readonly name: string;
}

/** The bot's ServiceAccount, as defined in manifests/. */
export const bot: Account = { namespace: 'chatelaine', name: 'chatelaine' };

/** Real servers on loopback, with the objects from manifests/ applied. */
export interface RealCluster {
  /** Admin credentials for the test's setup and assertions. The bot never gets them. */
  readonly admin: KubeConfig;
  /** An HTTP client with the same admin credentials. */
  readonly adminApi: Api;
  readonly url: string;
  /** The API server's certificate, PEM. */
  readonly ca: string;
  readonly vault: Vault;
  /** The process of the External Secrets controller, which has no Deployment. */
  readonly operator: { stop(): Promise<void>; start(): Promise<void> };
  readonly apiServer: RealCluster['operator'];
  /** A temporary directory with every server's log. It is removed when the cluster stops. */
  readonly folder: string;
  /** Requests an account's token with TokenRequest. The default audience is the API server. */
  tokenOf(account: Account, audience?: string): Promise<string>;
  /** A client configuration with the account's token. */
  kubeConfigOf(account: Account): Promise<KubeConfig>;
  /** An HTTP client with the account's token. */
  apiOf(account: Account): Promise<Api>;
  /** Kills all servers and removes the folder. Safe to repeat. */
  stop(): Promise<void>;
}

/** The servers that a test needs in addition to those that every cluster has. */
export interface ClusterOptions {
  /**
   * `dev` (default): OpenBao in memory. `raft`: three OpenBao nodes. `hashicorp`: HashiCorp Vault in memory. A test
   * can also pass a running Vault, which then outlives the cluster.
   */
  readonly vault?: 'dev' | 'raft' | 'hashicorp' | Vault;
  readonly flux?: boolean;
  /** Argo CD, instead of Flux or in addition to it. `with-application-sets` also starts the ApplicationSet controller. */
  readonly argoCd?: boolean | 'with-application-sets';
  readonly certManager?: boolean;
  /** PostgreSQL, and CloudNativePG, which sets the passwords of its roles. */
  readonly databases?: boolean;
  readonly gitea?: boolean;
  /** `false` leaves Chatelaine's manifests out. Vault's Kubernetes login and the store are still set up. */
  readonly chatelaine?: false;
  /**
   * How often External Secrets revalidates a store. Default: `10s`, so that a store that failed while Vault was
   * starting recovers quickly. The operator's own default is `5m`.
   */
  readonly storeRequeue?: string;
  /** The API server and Vault listen where real pods can reach them. This only works in the sandbox of `pods/`. */
  readonly forPods?: true;
}

/** The cluster, with a handle for each requested server. */
export type ClusterWith<O extends ClusterOptions> = RealCluster &
  (O extends { vault: 'raft' } ? { readonly vault: RaftVault } : unknown) &
  (O extends { flux: true } ? { readonly flux: Flux } : unknown) &
  (O extends { argoCd: true | 'with-application-sets' } ? { readonly argoCd: ArgoCd } : unknown) &
  (O extends { databases: true } ? { readonly databases: Databases } : unknown) &
  (O extends { gitea: true } ? { readonly gitea: Gitea } : unknown);

/**
 * Starts etcd, kube-apiserver, kube-controller-manager, Vault, External Secrets and the requested extra servers, then
 * applies manifests/. No server outlives this process. If a server fails to start, this stops all others and throws
 * with the end of that server's log.
 */
export async function startCluster(): Promise<RealCluster>;
export async function startCluster<const O extends ClusterOptions>(options: O): Promise<ClusterWith<O>>;
export async function startCluster(options: ClusterOptions = {}): Promise<RealCluster> {
  const processes = await openProcesses();
  const closing: (() => Promise<void>)[] = [() => processes.stop()];
  const stop = async (): Promise<void> => {
    for (const close of closing.splice(0)) await close();
  };
  try {
    return { ...(await start(processes, options, (close) => closing.unshift(close))), stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

type Closing = (close: () => Promise<void>) => void;

async function start(
  processes: Processes,
  options: ClusterOptions,
  onStop: Closing,
): Promise<Omit<RealCluster, 'stop'>> {
  // Gitea doesn't depend on the other servers, so it starts in parallel.
  const forge = options.gitea ? startGitea(processes) : undefined;
  const [plane, vault, gitea] = await Promise.all([
    startControlPlane(processes, options.forPods),
    startOneVault(processes, options, onStop),
    forge,
  ]);
  const { admin, url, ca } = plane;
  const adminApi = openApi({ url, ca, token: plane.adminToken });
  onStop(() => adminApi.close());
  const accountToken: RealCluster['tokenOf'] = (account, audience) => tokenOf(admin, account, audience);
  await Promise.all([
    applyCrds(adminApi, join(filesOf('external-secrets'), 'crds.yaml'), withoutGenerators),
    readManifests(join(import.meta.dirname, 'world.yaml')).then((objects) =>
      applyManifests(adminApi, objects),
    ),
  ]);
  const folders = options.chatelaine === false ? ['external-secrets', 'vault'] : [''];
  const objects = (await Promise.all(folders.map((each) => readManifests(join(manifests, each))))).flat();
  await applyManifests(
    adminApi,
    objects.filter((object) => !isStore(object)),
  );
  const reviewerToken = await accountToken({ namespace: 'security', name: 'vault' });
  const setUp = typeof options.vault === 'object' ? setUpVault : setUpNewVault;
  const applicationSets = options.argoCd === 'with-application-sets';
  let running: Running | undefined;
  const operator = {
    stop: async () => running?.stop(),
    async start() {
      running = await startOperator(processes, plane, options.storeRequeue ?? '10s');
    },
  };
  const [flux, argoCd, databases] = await Promise.all([
    options.flux ? startFlux(processes, plane, adminApi) : undefined,
    options.argoCd ? startArgoCd(processes, plane, adminApi, { applicationSets }) : undefined,
    options.databases ? startDatabases(processes, plane, adminApi) : undefined,
    options.certManager ? startCertManager(processes, plane, adminApi) : undefined,
    // Apply the store last. If it exists before Vault's login is set up, it fails and is only revalidated seconds
    // later.
    setUp(join(manifests, 'vault', 'setup.sh'), vault, plane, reviewerToken).then(() =>
      applyManifests(
        adminApi,
        objects.filter(isStore).map((object) => withAddress(object, vault.address)),
      ),
    ),
    operator.start(),
  ]);
  if (flux) onStop(() => flux.source.close());
  return {
    admin,
    adminApi,
    url,
    ca,
    vault,
    operator,
    apiServer: plane.apiServer,
    folder: processes.folder,
    tokenOf: accountToken,
    kubeConfigOf: async (account) => kubeConfig({ url, ca, token: await accountToken(account) }),
    apiOf: async (account) => openApi({ url, ca, token: await accountToken(account) }),
    ...Object.fromEntries(Object.entries({ flux, argoCd, databases, gitea }).filter(([, server]) => server)),
  };
}

async function startOneVault(
  processes: Processes,
  { vault: kind = 'dev', forPods }: ClusterOptions,
  onStop: Closing,
): Promise<Vault> {
  if (typeof kind === 'object') return kind;
  const configuration = join(manifests, 'vault', 'server.hcl');
  if (kind === 'dev') return startVault(processes, configuration, forPods && serviceAddress);
  if (kind === 'hashicorp') return startHashicorpVault(processes, forPods && serviceAddress);
  const vault = await startRaftVault(processes, configuration);
  onStop(() => vault.close());
  return vault;
}

const Store = z.looseObject({
  spec: z.looseObject({ provider: z.looseObject({ vault: z.looseObject({ server: z.string() }) }) }),
});

function isStore({ kind }: Manifest): boolean {
  return kind === 'ClusterSecretStore';
}

/** Sets the store's Vault URL, the only change that the tests make to the manifests. */
function withAddress(object: Manifest, server: string): Manifest {
  const copy = structuredClone(object);
  const { spec } = Store.parse(copy);
  spec.provider.vault.server = server;
  return { ...copy, spec };
}

async function tokenOf(admin: KubeConfig, { namespace, name }: Account, audience?: string): Promise<string> {
  const audiences = audience === undefined ? [] : [audience];
  const answer = await admin.makeApiClient(CoreV1Api).createNamespacedServiceAccountToken({
    namespace,
    name,
    body: { spec: { audiences, expirationSeconds: 3600 } },
  });
  const token = answer.status?.token;
  if (!token) throw new Error(`asking for a token of ${namespace}/${name}: the answer has none`);
  return token;
}
