/** The outages that the tests and the benchmark cause on real servers, each with its repair. */

import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freePort } from '../../playground/free-port.ts';
import { dayMs } from '../../src/core/time.ts';
import type { OutageSite } from './outage-site.ts';
import { until } from './servers/until.ts';

export interface Outage {
  readonly name: string;
  /** In the alert and in `vault status`. */
  readonly title: RegExp;
  readonly advice: RegExp;
  /** The app that can't sync. */
  readonly app: 'web' | 'mail';
  readonly targetSeconds: number;
  /** Resolves when the outage has begun. */
  start(site: OutageSite): Promise<void>;
  repair(site: OutageSite): Promise<void>;
}

const runbook = (name: string): Promise<string> =>
  readFile(join(import.meta.dirname, '../../docs/runbooks', name), 'utf8');

const auditDevice: Outage = {
  name: 'the audit device can’t write',
  title: /Vault is failing requests/,
  advice: /likely cause is an audit device/,
  app: 'web',
  targetSeconds: 60,
  async start({ audit, asRoot }) {
    await audit.stop();
    await until(async () => (await asRoot('GET', 'kv/config')).status === 500, { what: 'Vault to fail' });
  },
  async repair({ audit, type }) {
    await audit.start();
    await until(async () => (await type('bao audit list -detailed')).includes('socket'), {
      what: 'the list',
    });
  },
};

const lostQuorum: Outage = {
  name: 'the unsealed nodes have no leader',
  title: /Vault has no leader/,
  advice: /likely lost their quorum/,
  app: 'web',
  targetSeconds: 60,
  // The nodes come back at other cluster addresses than Raft has stored.
  start: (site) =>
    restartAll(site, async (folder) => {
      const file = join(folder, 'server.hcl');
      const text = await readFile(file, 'utf8');
      await writeFile(file, text.replaceAll(`${clusterAddressIn(text)}"`, `127.0.0.1:${await freePort()}"`));
    }),
  async repair(site) {
    const { vault, processes, type } = site;
    const [, template = ''] = /```json\n([^`]+)```/.exec(await runbook('lost-quorum.md')) ?? [];
    const peers = await Promise.all(
      JSON.parse(template).map(async (peer: { readonly id: string }) => {
        const text = await readFile(join(processes.folder, `${peer.id}-data`, 'server.hcl'), 'utf8');
        return { ...peer, address: clusterAddressIn(text) };
      }),
    );
    await restartAll(site, (folder) =>
      writeFile(join(folder, 'raft/raft/peers.json'), JSON.stringify(peers)),
    );
    await vault.active();
    await until(async () => /leader/.test(await type('bao operator raft list-peers')), { what: 'a leader' });
  },
};

function clusterAddressIn(configuration: string): string {
  return /cluster_addr = "https:\/\/([^"]+)"/.exec(configuration)?.[1] ?? '';
}

async function restartAll(
  { vault, processes }: OutageSite,
  change?: (folder: string) => Promise<void>,
): Promise<void> {
  await Promise.all(vault.replicas.map((node) => vault.kill(node)));
  for (const { name } of vault.replicas) await change?.(join(processes.folder, `${name}-data`));
  await Promise.all(vault.replicas.map((node) => vault.start(node)));
  await Promise.all(vault.replicas.map((node) => vault.unseal(node)));
}

/** Raft nodes that can't write lose their leader or exit, so that is what the bot can see. */
const unwritableStorage: Outage = {
  name: 'the storage can’t be written',
  title:
    /Vault’s writes are failing|Vault (is failing requests|has no leader|can’t be reached)|Vault leader can’t be reached/,
  advice: /storage/,
  app: 'web',
  targetSeconds: 60,
  async start({ vault, type }) {
    for (const node of vault.replicas) await type(`prlimit --pid ${vault.pidOf(node)} --fsize=0:unlimited`);
  },
  repair: (site) => restartAll(site),
};

const expiredCertificate: Outage = {
  name: 'the server’s certificate has expired',
  title: /TLS certificate has expired/,
  advice: /SIGHUP/,
  app: 'web',
  targetSeconds: 60,
  async start({ tls }) {
    await tls.replaceCertificate(-1_000);
  },
  repair: ({ tls }) => tls.replaceCertificate(90 * dayMs),
};

async function setReviewer({ cluster, asRoot }: OutageSite, token: string): Promise<void> {
  const api = { kubernetes_host: cluster.url, kubernetes_ca_cert: cluster.ca, disable_local_ca_jwt: true };
  const { status } = await asRoot('POST', 'auth/kubernetes/config', { ...api, token_reviewer_jwt: token });
  if (status !== 204) throw new Error(`setting the token reviewer: ${status}`);
}

const brokenReviewer: Outage = {
  name: 'the token reviewer is broken',
  title: /Chatelaine can’t log in/,
  advice: /likely can’t review tokens/,
  app: 'web',
  targetSeconds: 300,
  start: async (site) =>
    setReviewer(site, await site.cluster.tokenOf({ namespace: 'media', name: 'default' })),
  repair: async (site) =>
    setReviewer(site, await site.cluster.tokenOf({ namespace: 'security', name: 'vault' })),
};

const controller = 'deployment/external-secrets -n external-secrets';

const controllerDown: Outage = {
  name: 'the External Secrets controller is down',
  title: /External Secrets controller isn’t running/,
  advice: /kubectl scale deployment\/external-secrets -n external-secrets --replicas=1/,
  app: 'web',
  targetSeconds: 120,
  async start({ cluster, type }) {
    await cluster.operator.stop();
    await type(`kubectl scale ${controller} --replicas=0`);
  },
  async repair({ cluster, type, syncs }) {
    await type(`kubectl scale ${controller} --replicas=1`);
    await cluster.operator.start();
    // This stands for the next hourly refresh.
    await syncs('web', 60_000);
  },
};

const expiredStoreToken: Outage = {
  name: 'a store’s token has expired',
  title: /ClusterSecretStore tenant is not Ready/,
  advice: /token has likely expired.*external-secrets\/tenant-token/,
  app: 'mail',
  targetSeconds: 120,
  async start({ asRoot, storeToken, revalidate, cluster }) {
    await asRoot('POST', 'auth/token/revoke', { token: storeToken.current });
    // This stands for the next validation, which is up to five minutes away.
    await revalidate('tenant');
    const store = () =>
      cluster.adminApi.need('GET', '/apis/external-secrets.io/v1/clustersecretstores/tenant');
    await until(async () => (await store()).status.conditions[0].status === 'False', {
      what: 'the store to fail',
    });
  },
  async repair({ storeToken, revalidate }) {
    storeToken.current = await storeToken.issue();
    await revalidate('tenant');
  },
};

export const outages: readonly Outage[] = [
  auditDevice,
  brokenReviewer,
  expiredStoreToken,
  controllerDown,
  expiredCertificate,
  lostQuorum,
  unwritableStorage,
];
