/** Starts two real clusters, each with its own Vault and External Secrets, and lets each log in to the other's Vault. */

import { afterAll, beforeAll } from 'vitest';
import { type NetworkLink, startNetworkLink } from '../../playground/network-link.ts';
import { type Account, bot, type RealCluster, startCluster } from './servers/cluster.ts';
import { until } from './servers/until.ts';
import { type BotFiles, policyInForce, vaultCall, writeBotFiles } from './support.ts';

export interface TwoClusters {
  readonly staging: RealCluster;
  /** The bot's own cluster. */
  readonly production: RealCluster;
  /** The network between the bot and staging's API server. */
  readonly link: NetworkLink;
  /** Staging's entry in the bot's configuration. */
  readonly stagingEntry: object;
  /** The files of the bot's pod in production. */
  readonly files: BotFiles;
}

/** The store in staging that reads production's Vault. In each cluster, the store `vault` reads the cluster's own. */
export const sharedStore = 'shared';

/** The Kubernetes auth mount that each Vault has for the other cluster. */
export const otherClusterLogin = 'other-cluster';

/** Two clusters for the tests of one file. Call the result inside a test or a hook. */
export function useTwoClusters(): () => TwoClusters {
  const started: RealCluster[] = [];
  let clusters: TwoClusters | undefined;
  const start = async (): Promise<RealCluster> => {
    const cluster = await startCluster();
    started.push(cluster);
    const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'media' } };
    await cluster.adminApi.need('POST', '/api/v1/namespaces', namespace);
    await policyInForce(await cluster.apiOf(bot));
    return cluster;
  };
  beforeAll(async () => {
    const [staging, production] = await Promise.all([start(), start()]);
    await Promise.all([
      allowLogin(production, staging, { namespace: 'external-secrets', name: 'external-secrets' }),
      allowLogin(staging, production, bot),
    ]);
    await addSharedStore(staging, production);
    const link = await startNetworkLink(Number(new URL(staging.url).port));
    const { kubernetesToken: tokenFile, ca: caFile } = await writeBotFiles(staging);
    const stagingEntry = { name: 'staging', server: `https://127.0.0.1:${link.port}`, tokenFile, caFile };
    clusters = { staging, production, link, stagingEntry, files: await writeBotFiles(production) };
  });
  afterAll(async () => {
    clusters?.link.close();
    await Promise.all(started.map((cluster) => cluster.stop()));
  });
  return () => {
    if (clusters === undefined) throw new Error('the clusters exist only inside tests and hooks');
    return clusters;
  };
}

/** Lets a ServiceAccount of `other` log in to a cluster's Vault, with the role and policy of the account's name. */
async function allowLogin({ vault }: RealCluster, other: RealCluster, account: Account): Promise<void> {
  const post = (path: string, body: object): Promise<boolean> =>
    until(async () => (await vaultCall(vault.address, vault.rootToken)('POST', path, body)).status < 300, {
      what: `Vault to accept ${path}`,
    });
  await post(`sys/auth/${otherClusterLogin}`, { type: 'kubernetes' });
  await post(`auth/${otherClusterLogin}/config`, {
    kubernetes_host: other.url,
    kubernetes_ca_cert: other.ca,
    token_reviewer_jwt: await other.tokenOf({ namespace: 'security', name: 'vault' }),
    disable_local_ca_jwt: true,
  });
  await post(`auth/${otherClusterLogin}/role/${account.name}`, {
    bound_service_account_names: account.name,
    bound_service_account_namespaces: account.namespace,
    audience: 'vault',
    token_policies: account.name,
    token_ttl: '15m',
  });
}

async function addSharedStore({ adminApi }: RealCluster, { vault }: RealCluster): Promise<void> {
  const stores = '/apis/external-secrets.io/v1/clustersecretstores';
  const { apiVersion, kind, spec } = await adminApi.need('GET', `${stores}/vault`);
  spec.provider.vault.server = vault.address;
  spec.provider.vault.auth.kubernetes.mountPath = otherClusterLogin;
  await adminApi.need('POST', stores, { apiVersion, kind, metadata: { name: sharedStore }, spec });
  const isReady = async (): Promise<boolean> =>
    (await adminApi.need('GET', `${stores}/${sharedStore}`)).status?.conditions?.[0]?.status === 'True';
  await until(isReady, { what: 'the shared store to be ready' });
}
