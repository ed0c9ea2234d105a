/**
 * The bot's three main uses, which every change runs on real servers. These are HashiCorp Vault and Argo CD, because
 * OpenBao and Flux would have to be built. Only Slack and the kubelet are simulated. If a server is missing, these
 * tests fail instead of being skipped, because `.ci/run` has no others on real servers.
 */

import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { channels, people } from '../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../playground/text-client.ts';
import { buildBundle } from '../support/bundle.ts';
import { argoCdServers } from './argo-cd-world.ts';
import { addApp, appSynced, type BotSite, keepReplicas, valuesOf } from './bot-world.ts';
import { type Asker, askIn } from './follow-cards.ts';
import {
  appFiles,
  appsFolder,
  type HostedRepository,
  hostRepository,
  startGitopsSite,
} from './gitops-world.ts';
import { noteValues } from './note-values.ts';
import { createApplication } from './servers/argo-cd-application.ts';
import { bot, type ClusterWith, startCluster } from './servers/cluster.ts';
import { startKubelet } from './servers/kubelet.ts';
import { until } from './servers/until.ts';
import { policyInForce, vaultCall, writeBotFiles } from './support.ts';
import { approveAndMerge } from './through-review.ts';

const servers = { ...argoCdServers, vault: 'hashicorp' } as const;
const ended = /^(?:✅|🟠|🔴)/u;

let cluster: ClusterWith<typeof servers>;
let homelab: HostedRepository;
let site: BotSite;
let asker: Asker;
const replicas = keepReplicas();

beforeAll(async () => {
  const building = buildBundle();
  cluster = await startCluster(servers);
  const { adminApi, argoCd, gitea, vault } = cluster;
  await adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: 'media' } });
  await addApp(cluster, 'jellyfin', { 'api-key': 'the-first-value' });
  homelab = await hostRepository(cluster, appFiles('jellyseerr'));
  const { url } = homelab.repository;
  await argoCd.addRepository(url, gitea.admin);
  const path = `${appsFolder}/jellyseerr/app`;
  const application = await createApplication(adminApi, {
    name: 'jellyseerr',
    url,
    path,
    destination: 'media',
  });
  await application.applied(await homelab.bare.resolve('main'));
  await until(() => appSynced(cluster, 'jellyfin'), { what: 'the first sync' });
  await policyInForce(await cluster.apiOf(bot));
  site = await startGitopsSite({
    cluster,
    homelab,
    files: await writeBotFiles(cluster),
    bundle: await building,
    replicas: [{ name: 'vault-0', address: vault.address }],
    configuration: {
      grants: [
        {
          to: [people.requester],
          may: ['read', 'propose', 'rotate'],
          namespaces: ['media'],
          paths: ['media/**'],
        },
      ],
      alerts: { channel: channels.media, calmSeconds: 3, failingSeconds: 3600 },
      operations: { leaseSeconds: 15 },
    },
  });
  asker = askIn(site.slack, replicas.output);
  await replicas.start(site, { page: false });
});
afterAll(async () => {
  await site?.close();
  await cluster?.stop();
});

test('a rotation reaches the Secret, and restarts its workload', async () => {
  onTestFinished(startKubelet(cluster.adminApi, ['media']));
  const card = await asker.ask('/secret rotate media/jellyfin api-key');
  expect(await card(ended)).toContain('✅ Rotated');
  const { version, inVault, inSecret } = await valuesOf(cluster, 'jellyfin');
  expect(version).toBe(2);
  expect(inSecret).toBe(inVault);
  expect(replicas.output() + JSON.stringify(site.slack.history)).not.toContain(inVault);
  const { spec } = await cluster.adminApi.need('GET', '/apis/apps/v1/namespaces/media/deployments/jellyfin');
  expect(spec.template.metadata.annotations).toHaveProperty(['chatelaine.dev/restarted-by']);
});

test('a pull request gets its value once it is approved and merged', async () => {
  const { address, rootToken } = cluster.vault;
  const card = await asker.ask('/secret new media/jellyseerr api-key --category application');
  await card(/waiting for approval/);
  expect((await vaultCall(address, rootToken)('GET', 'kv/data/media/jellyseerr')).status).toBe(404);
  await approveAndMerge(homelab, card);
  expect(await card(ended)).toContain('✅ media/jellyseerr has been created');
  const values = noteValues(cluster);
  expect(await values.inSecret('jellyseerr-secret', 'api-key')).toBe(
    await values.inVault('jellyseerr', 'api-key'),
  );
});

test('a seal gets an alert, which closes after the unseal', async () => {
  const { address, rootToken, log } = cluster.vault;
  const asRoot = vaultCall(address, rootToken);
  const alertSays = (words: string): Promise<boolean> => {
    const says = async (): Promise<boolean> => {
      const alerts = site.slack
        .conversation(people.admin, channels.media)
        .filter(({ fromApp, threadTs }) => fromApp && threadTs === undefined)
        .map((entry) => showEntry(entry, namesOf(site.slack)));
      if (alerts.some((text) => text.includes(words))) return true;
      throw new Error(`the channel has: ${alerts.join('\n')}`);
    };
    return until(says, { what: `an alert that says ${words}` });
  };
  // A server in dev mode prints its only unseal key when it starts.
  const [, key] = /Unseal Key: (\S+)/.exec(await readFile(log, 'utf8')) ?? [];
  await asRoot('POST', 'sys/seal');
  await alertSays('🔴 Vault is sealed and can’t serve secrets');
  await asRoot('POST', 'sys/unseal', { key });
  await alertSays('Vault has recovered');
});
