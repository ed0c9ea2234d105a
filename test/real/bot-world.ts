import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fetch } from 'undici';
import { signing, signingKeys } from '../../playground/configuration.ts';
import { freePort } from '../../playground/free-port.ts';
import type { StandInOptions } from '../../playground/http-stand-in.ts';
import { app, people } from '../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../playground/slack/stand-in.ts';
import type { Bundle } from '../support/bundle.ts';
import { type BotProcess, startBotProcess } from '../support/start-bot.ts';
import { makeCertificate } from '../unit/adapters/clients/vault/make-certificate.ts';
import { bot, type RealCluster } from './servers/cluster.ts';
import type { Replica } from './servers/raft-vault.ts';
import { type Proxy, startProxy } from './servers/record-proxy.ts';
import { until } from './servers/until.ts';
import { type BotFiles, vaultCall } from './support.ts';

/**
 * A test site: a mock Slack server, proxies to the real Vault and API server, and bots that use only these.
 */
export interface BotSite {
  readonly slack: SlackStandIn;
  readonly vault: Proxy;
  readonly kubernetes: Proxy;
  /** The namespace for the journals and locks of the site's bots. */
  readonly namespace: string;
  /**
   * Starts another bot, by default with a one-time page. It counts as ready when its readiness probe passes.
   */
  start(options?: { readonly page: boolean }): Promise<BotProcess>;
  /** Stops everything that the site started. */
  close(): Promise<void>;
}

export interface SiteOptions extends Pick<StandInOptions, 'record' | 'gate'> {
  readonly cluster: RealCluster;
  readonly files: BotFiles;
  readonly bundle: Bundle;
  /** Sites that share a cluster need separate namespaces, or they resume each other's work. */
  readonly namespace?: string;
  /** The Vault nodes, which are reached without a proxy. */
  readonly replicas?: readonly Replica[];
  readonly configuration?: object;
}

/** Starts Slack and the proxies, and returns a site that can start bots against them. */
export async function startSite(options: SiteOptions): Promise<BotSite> {
  const { cluster, bundle, record, gate, namespace = bot.namespace } = options;
  const passing = { ...(record === undefined ? {} : { record }), ...(gate === undefined ? {} : { gate }) };
  const tls = makeCertificate('localhost');
  const caFile = join(cluster.folder, `proxy-${namespace}.crt`);
  await writeFile(caFile, tls.cert);
  const [slack, vault, kubernetes] = await Promise.all([
    startSlack({ ...passing, rateLimits: false }),
    startProxy({ ...passing, name: 'vault', to: cluster.vault.address }),
    startProxy({ ...passing, name: 'kubernetes', to: cluster.url, ca: cluster.ca, tls }),
  ]);
  const configuration = {
    ...configurationOf({ slack, vault, kubernetes }, options, caFile),
    ...options.configuration,
  };
  const env = { ...bundle.env, SLACK_BOT_TOKEN: app.botToken, SLACK_APP_TOKEN: app.appToken, ...signingKeys };
  const started: BotProcess[] = [];
  return {
    slack,
    vault,
    kubernetes,
    namespace,
    async start({ page } = { page: true }) {
      const [port, pagePort] = [await freePort(), await freePort()];
      const served = { page: { port: pagePort, publicUrl: `http://127.0.0.1:${pagePort}` } };
      const serving = { ...configuration, web: { port, ...(page ? served : {}) } };
      const made = await startBotProcess({ configuration: serving, env, program: bundle.program });
      const ready = made.ready.then(() => answersForAll(port, made));
      ready.catch(() => undefined);
      started.push(made);
      return { ...made, ready };
    },
    async close() {
      await Promise.all(started.map((each) => each.kill()));
      await Promise.all([slack.close(), vault.close(), kubernetes.close()]);
    },
  };
}

/** Tracks the bots of several sites, and collects their logs. */
export interface Replicas {
  output(): string;
  /** Resolves when the bot is ready and connected to Slack. */
  start(site: BotSite, options?: { readonly page: boolean }): Promise<void>;
  /** Like `start`, but replaces the most recently started bot. */
  replace(site: BotSite, options?: { readonly page: boolean }): Promise<void>;
}

export function keepReplicas(): Replicas {
  const all: BotProcess[] = [];
  const start: Replicas['start'] = async (site, options) => {
    const replica = await site.start(options);
    all.push(replica);
    await replica.ready;
    await until(async () => site.slack.connections >= 2, { what: 'the bot to connect' });
  };
  return {
    output: () => all.map((replica) => replica.output()).join('\n'),
    start,
    async replace(site, options) {
      await all.at(-1)?.stop();
      await start(site, options);
    },
  };
}

async function answersForAll(port: number, { child }: BotProcess): Promise<void> {
  const isReady = async (): Promise<boolean> => (await fetch(`http://127.0.0.1:${port}/readyz`)).ok;
  const check = (): void => {
    if (child.exitCode !== null || child.signalCode !== null) throw new Error('the bot ended');
  };
  await until(isReady, { what: 'the bot to be ready', check });
}

function configurationOf(
  { slack, vault, kubernetes }: Pick<BotSite, 'slack' | 'vault' | 'kubernetes'>,
  { cluster, files, namespace = bot.namespace, replicas = [] }: SiteOptions,
  caFile: string,
): object {
  return {
    slack: {
      botToken: { env: 'SLACK_BOT_TOKEN' },
      appToken: { env: 'SLACK_APP_TOKEN' },
      apiUrl: slack.apiUrl,
      editsPerMinute: 200,
    },
    vault: {
      address: vault.url,
      // The URL in the store, which External Secrets uses without a proxy.
      knownAs: [cluster.vault.address],
      replicas: replicas.map(({ name, address }) => ({ name, address })),
      auth: { kubernetes: { role: 'chatelaine', tokenFile: files.vaultToken } },
    },
    kubernetes: { server: kubernetes.url, tokenFile: files.kubernetesToken, caFile, namespace },
    grants: [
      { to: [people.admin, people.requester], may: ['read', 'rotate', 'sync', 'policy'], namespaces: ['*'] },
    ],
    // Long enough that a bot stalled on a busy machine doesn't take over its own operation.
    operations: { leaseSeconds: 4 },
    signing,
    limits: {
      pauseSeconds: 0,
      rotationsPerDay: 50,
      syncSeconds: 20,
      rolloutSeconds: 20,
      settleSeconds: 0,
      watchSeconds: 0,
    },
    log: { level: 'trace' },
  };
}

/**
 * Creates a second namespace for the bot's Leases, with the same permissions that manifests/ grants in the
 * first.
 */
export async function addLeaseNamespace({ adminApi }: RealCluster, name: string): Promise<void> {
  const rbac = '/apis/rbac.authorization.k8s.io/v1/namespaces';
  const { rules } = await adminApi.need('GET', `${rbac}/${bot.namespace}/roles/chatelaine`);
  await adminApi.need('POST', '/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name },
  });
  await adminApi.need('POST', `${rbac}/${name}/roles`, { metadata: { name: 'chatelaine' }, rules });
  await adminApi.need('POST', `${rbac}/${name}/rolebindings`, {
    metadata: { name: 'chatelaine' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'chatelaine' },
    subjects: [{ kind: 'ServiceAccount', ...bot }],
  });
}

/**
 * Expires the Leases of a killed bot, so that the next one takes over immediately. crash.test.ts waits for
 * the real expiry.
 */
export async function expireLeases({ adminApi }: RealCluster, namespace: string): Promise<void> {
  const leases = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`;
  type Held = { readonly metadata: { readonly name: string; readonly resourceVersion: string } };
  const { items }: { readonly items: readonly Held[] } = await adminApi.need('GET', leases);
  await Promise.all(
    items
      // Locks belong to operations, not to the bot pod.
      .filter(({ metadata: { name } }) => name === 'leader' || name.startsWith('op-'))
      .map(({ metadata: { name, resourceVersion } }) =>
        adminApi.patch('merge', `${leases}/${name}`, {
          metadata: { resourceVersion },
          spec: { holderIdentity: '' },
        }),
      ),
  );
}

/**
 * Adds a typical app: a secret in Vault, an ExternalSecret, and a Deployment that reads the Secret at
 * startup.
 */
export async function addApp(
  cluster: RealCluster,
  name: string,
  data: Readonly<Record<string, string>>,
): Promise<void> {
  const { vault } = cluster;
  const asRoot = vaultCall(vault.address, vault.rootToken);
  await asRoot('POST', `kv/data/media/${name}`, { options: { cas: 0 }, data });
  const locations = { 'chatelaine-locations': 'api-key=vault-only' };
  await asRoot('POST', `kv/metadata/media/${name}`, { custom_metadata: locations });
  await addReader(cluster, name, Object.keys(data));
}

/** The ExternalSecret and the Deployment of `addApp`, for a path that already exists. */
export async function addReader(
  { adminApi }: RealCluster,
  name: string,
  properties: readonly string[],
  store = 'vault',
): Promise<void> {
  await adminApi.need('POST', '/apis/external-secrets.io/v1/namespaces/media/externalsecrets', {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: store },
      target: { name },
      data: properties.map((property) => ({
        secretKey: property,
        remoteRef: { key: `kv/data/media/${name}`, property },
      })),
    },
  });
  const labels = { app: name };
  const container = { name: 'app', image: 'app:1', envFrom: [{ secretRef: { name } }] };
  await adminApi.need('POST', '/apis/apps/v1/namespaces/media/deployments', {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: {
      replicas: 1,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [container] } },
    },
  });
}

/** Reads the values of an `addApp` app from Vault and from the cluster's Secret. */
export async function valuesOf(
  { adminApi, vault }: RealCluster,
  name: string,
): Promise<{ readonly version: number; readonly inVault: string; readonly inSecret: string }> {
  const answer = await vaultCall(vault.address, vault.rootToken)('GET', `kv/data/media/${name}`);
  const { data } = (await adminApi.call('GET', `/api/v1/namespaces/media/secrets/${name}`)).body;
  return {
    version: answer.body.data.metadata.version,
    inVault: answer.body.data.data['api-key'],
    inSecret: Buffer.from(data?.['api-key'] ?? '', 'base64').toString(),
  };
}

/** Waits until External Secrets has synced every app's first value. */
export async function appSynced(cluster: RealCluster, name: string): Promise<boolean> {
  const { inVault, inSecret } = await valuesOf(cluster, name);
  return inVault === inSecret;
}
