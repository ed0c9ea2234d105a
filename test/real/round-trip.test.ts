import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import { type BotSite, keepReplicas } from './bot-world.ts';
import { type Asker, askIn } from './follow-cards.ts';
import {
  appFiles,
  appsFolder,
  gitopsServers,
  type Homelab,
  seedHomelab,
  startGitopsSite,
} from './gitops-world.ts';
import { git } from './servers/bare-repository.ts';
import { bot, type ClusterWith, startCluster } from './servers/cluster.ts';
import { whyNot } from './servers/locate.ts';
import { policyInForce, vaultCall, writeBotFiles } from './support.ts';
import { throughReview } from './through-review.ts';

/* Follows a new app's secret from `new` to `remove` and back, in a repository with a Flux Kustomization per app. */

const missing = await whyNot('gitea');
const apps = ['bazarr', 'sonarr'];
const replicas = keepReplicas();

let cluster: ClusterWith<typeof gitopsServers>;
let homelab: Homelab;
let bundle: Bundle;
let site: BotSite;
let asker: Asker;

const unitOf = (name: string) => `---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: ${name}
spec:
  interval: 1h
  path: ./${appsFolder}/${name}/app
  prune: true
  sourceRef:
    kind: GitRepository
    name: cluster
    namespace: flux-system
  targetNamespace: media
`;

const files = {
  [`${appsFolder}/kustomization.yaml`]: `---
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
${apps.map((name) => `  - ./${name}/ks.yaml\n`).join('')}`,
  ...Object.assign(
    {},
    ...apps.map((name) => ({ ...appFiles(name), [`${appsFolder}/${name}/ks.yaml`]: unitOf(name) })),
  ),
};

beforeAll(async () => {
  if (missing !== false) return;
  const building = buildBundle();
  cluster = await startCluster(gitopsServers);
  bundle = await building;
  await cluster.adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: 'media' } });
  homelab = await seedHomelab(cluster, { files });
  await policyInForce(await cluster.apiOf(bot));
  site = await startGitopsSite({
    cluster,
    homelab,
    files: await writeBotFiles(cluster),
    bundle,
    configuration: { operations: { leaseSeconds: 15 } },
  });
  asker = askIn(site.slack, replicas.output);
  await replicas.start(site);
});
beforeEach(({ skip }) => skip(missing !== false, String(missing)));
afterAll(async () => {
  await site?.close();
  await bundle?.remove();
  await cluster?.stop();
});

const tree = () => git(['--git-dir', homelab.repository.folder, 'ls-tree', '-r', 'main']);
const readSecret = () => cluster.adminApi.call('GET', '/api/v1/namespaces/media/secrets/wiki-secret');

async function goLive(line: string): Promise<void> {
  expect((await throughReview(homelab, await asker.ask(line))).live).toMatch(/^✅/u);
}

test('a removed secret leaves no file behind, and can be requested again once its value is undeleted', async () => {
  const before = await tree();
  await goLive('/secret new media/wiki api-key');
  expect(await tree()).toContain(`${appsFolder}/wiki/ks.yaml`);
  const { data } = (await readSecret()).body;
  await goLive('/secret remove media/wiki --confirm');
  expect(await tree()).toBe(before);
  const objects = '/apis/external-secrets.io/v1/namespaces/media/externalsecrets';
  expect((await cluster.adminApi.call('GET', `${objects}/wiki`)).status).toBe(404);

  const refusal = await asker.ask('/secret new media/wiki api-key');
  expect(await refusal(/./)).toContain('kv undelete -versions=1 kv/media/wiki');
  const asRoot = vaultCall(cluster.vault.address, cluster.vault.rootToken);
  await asRoot('POST', 'kv/undelete/media/wiki', { versions: [1] });
  await goLive('/secret new media/wiki api-key --confirm');
  expect(Object.keys(data)).toEqual(['api-key']);
  expect((await readSecret()).body.data).toEqual(data);
}, 300_000);
