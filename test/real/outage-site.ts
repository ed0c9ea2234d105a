/** A bot that watches a real three-node Vault with TLS and an audit device, and the real External Secrets. */

import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '../../playground/free-port.ts';
import { controllerDeployment } from '../../playground/kubernetes/external-secrets/deployment.ts';
import { channels, people } from '../../playground/slack/seed.ts';
import { namesOf, showEntry, stateOf } from '../../playground/text-client.ts';
import { dayMs } from '../../src/core/time.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import { makeCertificate } from '../unit/adapters/clients/vault/make-certificate.ts';
import { addApp, addReader, appSynced, startSite } from './bot-world.ts';
import { bot, startCluster } from './servers/cluster.ts';
import { startKubelet } from './servers/kubelet.ts';
import { programPath } from './servers/locate.ts';
import { applyManifests } from './servers/manifests.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { startRaftVault } from './servers/raft-vault.ts';
import { startService } from './servers/service.ts';
import { until } from './servers/until.ts';
import { healthOf, startHashicorpVault, type Vault } from './servers/vault.ts';
import { policyInForce, vaultCall, writeBotFiles } from './support.ts';

export interface OutageSiteOptions {
  readonly cli: 'bao' | 'vault';
  /** Replaces defaults in the `alerts` section. */
  readonly alerts: object;
  readonly autoUnseals?: boolean;
  /** Default: this checkout's. */
  readonly bundle?: Bundle;
}

export type OutageSite = Awaited<ReturnType<typeof openOutageSite>>;

const esApi = '/apis/external-secrets.io/v1';

/** media/web reads through the store `vault`, which uses Kubernetes auth, and media/mail through `tenant`, which has a token. */
export async function openOutageSite(options: OutageSiteOptions) {
  const processes = await openProcesses();
  const audit = await startAuditCollector();
  const { vault, tls } = await startVault(processes, options, audit.address);
  const cluster = await startCluster({ vault, storeRequeue: '5m' });
  const { adminApi } = cluster;
  const asRoot = vaultCall(vault.address, vault.rootToken);
  const stopKubelet = startKubelet(adminApi, ['external-secrets', 'media']);
  const issueToken = async (): Promise<string> => {
    const { body } = await asRoot('POST', 'auth/token/create', {
      policies: ['external-secrets'],
      ttl: '768h',
    });
    const data = { token: btoa(body.auth.client_token) };
    const metadata = { namespace: 'external-secrets', name: 'tenant-token' };
    await applyManifests(adminApi, [{ apiVersion: 'v1', kind: 'Secret', metadata, data }]);
    return body.auth.client_token;
  };
  const token = await issueToken();
  const server = { server: tls.address, caBundle: btoa(tls.ca) };
  const auth = { tokenSecretRef: { namespace: 'external-secrets', name: 'tenant-token', key: 'token' } };
  await adminApi.patch('merge', `${esApi}/clustersecretstores/vault`, {
    spec: { provider: { vault: server } },
  });
  await applyManifests(adminApi, [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'media' } },
    controllerDeployment(1),
    {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ClusterSecretStore',
      metadata: { name: 'tenant' },
      spec: { provider: { vault: { ...server, path: 'kv', version: 'v2', auth } } },
    },
  ]);
  await addApp(cluster, 'web', { 'api-key': 'first' });
  await asRoot('POST', 'kv/data/media/mail', { options: { cas: 0 }, data: { 'api-key': 'first' } });
  await addReader(cluster, 'mail', ['api-key'], 'tenant');
  for (const app of ['web', 'mail']) await until(() => appSynced(cluster, app), { what: `${app} to sync` });

  const bundle = options.bundle ?? (await buildBundle());
  const files = await writeBotFiles(cluster);
  const site = await startSite({
    cluster,
    bundle,
    files,
    configuration: {
      vault: {
        address: tls.address,
        caFile: tls.caFile,
        replicas: tls.replicas,
        auth: { kubernetes: { role: 'chatelaine', tokenFile: files.vaultToken } },
      },
      grants: [
        { to: [people.admin], may: ['read', 'rotate', 'sync', 'inspect'], namespaces: ['*'], paths: ['**'] },
      ],
      alerts: { channel: channels.media, mention: [people.admin], ...options.alerts },
      operations: { leaseSeconds: 15 },
      log: { level: 'info' },
    },
  });
  await policyInForce(await cluster.apiOf(bot));
  const annotate = (path: string) =>
    adminApi.patch('merge', `${esApi}/${path}`, {
      metadata: { annotations: { 'force-sync': randomUUID() } },
    });
  const type = await openShell(cluster.folder, vault, options.cli);
  return {
    cluster,
    vault,
    tls,
    audit,
    site,
    slack: site.slack,
    processes,
    asRoot,
    type,
    storeToken: { current: token, issue: issueToken },
    revalidate: (store: string) => annotate(`clustersecretstores/${store}`),
    /** Starts a bot, and resolves with it once it leads. */
    async startBot() {
      const started = await site.start({ page: false });
      await started.ready;
      await until(async () => started.output().includes('"msg":"leading"'), { what: 'the bot to lead' });
      return started;
    },
    /** Asks the real External Secrets for a sync, and says whether it succeeds within this time. */
    async syncs(app: string, withinMs: number): Promise<boolean> {
      const path = `namespaces/media/externalsecrets/${app}`;
      const before = (await annotate(path)).body.status.syncedResourceVersion;
      const deadline = performance.now() + withinMs;
      const outcome = await until(
        async () => {
          const { status } = await adminApi.need('GET', `${esApi}/${path}`);
          if (status.syncedResourceVersion !== before) return 'synced';
          return performance.now() > deadline && 'not synced';
        },
        { what: `the outcome of a sync of ${app}` },
      );
      return outcome === 'synced';
    },
    /** The messages in the alerts channel, including thread replies, oldest first. */
    messages: () =>
      site.slack
        .conversation(people.admin, channels.media)
        .filter(({ fromApp }) => fromApp)
        .map((entry) => ({
          isReply: entry.threadTs !== undefined,
          state: stateOf(entry.text),
          text: showEntry(entry, namesOf(site.slack)),
        })),
    async close() {
      await site.close();
      if (options.bundle === undefined) await bundle.remove();
      await stopKubelet();
      await cluster.stop();
      await Promise.all([tls.close(), vault.close(), audit.stop()]);
      await processes.stop();
    },
  };
}

/** The receiver of a socket audit device. It counts the audited requests. */
async function startAuditCollector() {
  const port = await freePort();
  const sockets = new Set<Socket>();
  let requests = 0;
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => socket.destroy());
    socket.on('data', (data) => {
      requests += String(data).split('"type":"request"').length - 1;
    });
  });
  const start = async (): Promise<void> => void (await once(server.listen(port, '127.0.0.1'), 'listening'));
  await start();
  return {
    address: `127.0.0.1:${port}`,
    requests: () => requests,
    start,
    async stop() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** Each node has a listener with TLS for the bot and External Secrets, and one without for the test. */
async function startVault(processes: Processes, { cli, autoUnseals }: OutageSiteOptions, audit: string) {
  const file = (name: string): string => join(processes.folder, name);
  const authority = makeCertificate('ca', { isAuthority: true, days: [-400, 400] });
  const writeCertificate = async (validMs: number): Promise<void> => {
    const issuer = { name: 'ca', key: authority.key };
    const { cert, key } = makeCertificate('127.0.0.1', { issuer, days: [-90, validMs / dayMs] });
    await Promise.all([writeFile(file('tls.crt'), cert), writeFile(file('tls.key'), key)]);
  };
  await Promise.all([writeCertificate(90 * dayMs), writeFile(file('ca.crt'), authority.cert)]);
  const device = { address: audit, socket_type: 'tcp' };
  const declared = `audit "socket" "collector" {\n options = { address = "${audit}", socket_type = "tcp" }\n}\n`;
  const seal = autoUnseals ? await startTransit(processes) : '';
  await writeFile(file('common.hcl'), `${cli === 'bao' ? declared : 'disable_mlock = true\n'}${seal}`);
  const ports = await Promise.all([0, 1, 2, 3, 4, 5].map(() => freePort()));
  const configure = (index: number): string => `listener "tcp" {
  address         = "127.0.0.1:${ports[index]}"
  cluster_address = "127.0.0.1:${ports[index + 3]}"
  tls_cert_file   = "${file('tls.crt')}"
  tls_key_file    = "${file('tls.key')}"
}
`;
  const vault = await startRaftVault(processes, file('common.hcl'), cli, { configure, autoUnseals });
  if (cli === 'vault')
    await vaultCall(vault.address, vault.rootToken)('PUT', 'sys/audit/collector', {
      type: 'socket',
      options: device,
    });
  const replicas = vault.replicas.map(({ name }, index) => ({
    name,
    address: `https://127.0.0.1:${ports[index]}`,
  }));
  const service = await startService(async () => {
    const states = await Promise.all(vault.replicas.map(({ address }) => healthOf(address).catch(() => 0)));
    return replicas[states.indexOf(200)]?.address;
  });
  const tls = {
    address: service.address.replace('http:', 'https:'),
    replicas,
    ca: authority.cert,
    caFile: file('ca.crt'),
    close: () => service.close(),
    /** Has the nodes load a certificate that is valid for this much longer. */
    async replaceCertificate(validMs: number) {
      await writeCertificate(validMs);
      for (const node of vault.replicas) process.kill(vault.pidOf(node), 'SIGHUP');
    },
  };
  return { vault, tls };
}

/** Returns the `seal` section for a Vault that this one unseals. */
export async function startTransit(processes: Processes): Promise<string> {
  const { address, rootToken } = await startHashicorpVault(processes);
  await vaultCall(address, rootToken)('POST', 'sys/mounts/transit', { type: 'transit' });
  await vaultCall(address, rootToken)('POST', 'transit/keys/unseal', {});
  return `seal "transit" {\n address = "${address}"\n token = "${rootToken}"\n key_name = "unseal"\n mount_path = "transit/"\n}\n`;
}

/** Returns a function that runs a command as an admin of the cluster and of Vault. `bao` is the server's own CLI. */
export async function openShell(
  folder: string,
  { address, rootToken }: Vault,
  cli: OutageSiteOptions['cli'],
) {
  const programs = join(folder, 'programs');
  await mkdir(programs);
  await symlink(await programPath('kubectl'), join(programs, 'kubectl'));
  await symlink(await programPath(cli), join(programs, 'bao'));
  const env = {
    PATH: `${programs}:${process.env['PATH']}`,
    HOME: folder,
    KUBECONFIG: join(folder, 'admin.kubeconfig'),
    VAULT_ADDR: address,
    VAULT_TOKEN: rootToken,
  };
  return async (command: string): Promise<string> =>
    (await promisify(execFile)('bash', ['--norc', '-euc', command], { env, cwd: folder })).stdout;
}
