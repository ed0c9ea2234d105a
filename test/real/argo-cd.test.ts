/** Proposals and rotations under the real Argo CD, with the bot's own permissions. Only Slack is simulated. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { people } from '../../playground/slack/seed.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import { whyNotArgoCd } from './argo-cd-world.ts';
import { type BotSite, keepReplicas } from './bot-world.ts';
import { type Asker, askIn, type Follow } from './follow-cards.ts';
import {
  appFiles,
  appsFolder,
  type HostedRepository,
  hostRepository,
  readsByName,
  startGitopsSite,
} from './gitops-world.ts';
import { noteValues } from './note-values.ts';
import type { Api } from './servers/api.ts';
import {
  type ArgoApplication,
  applicationManifest,
  createApplication,
  openApplication,
} from './servers/argo-cd-application.ts';
import { bot, type ClusterWith, startCluster } from './servers/cluster.ts';
import { startKubelet } from './servers/kubelet.ts';
import { policyInForce, type VaultCall, vaultCall, writeBotFiles } from './support.ts';
import { approveAndMerge } from './through-review.ts';

const servers = { argoCd: 'with-application-sets', gitea: true } as const;
const missing = await whyNotArgoCd();
const argo = '/apis/argoproj.io/v1alpha1/namespaces/argocd';
const externalSecrets = '/apis/external-secrets.io/v1/namespaces/media/externalsecrets';
const ended = /^(?:✅|🟠|🔴)/u;

/** These apps have their own Application. An ApplicationSet deploys all other directories. */
const specs = {
  manual: { syncPolicy: {} },
  failing: { project: 'restricted', syncPolicy: { automated: {}, retry: { limit: 0 } } },
  unpruned: { syncPolicy: { automated: { selfHeal: true } } },
};

let cluster: ClusterWith<typeof servers>;
let homelab: HostedRepository;
let asRoot: VaultCall;
let asBot: Api;
let bundle: Bundle;
let site: BotSite;
let asker: Asker;
const replicas = keepReplicas();

const deployment = JSON.stringify({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'jellyfin' },
  spec: {
    selector: { matchLabels: { app: 'jellyfin' } },
    template: {
      metadata: { labels: { app: 'jellyfin' } },
      spec: {
        containers: [{ name: 'app', image: 'app:1', envFrom: [{ secretRef: { name: 'jellyfin-secret' } }] }],
      },
    },
  },
});

function application(name: string): ArgoApplication {
  return openApplication(cluster.adminApi, name);
}

function withSecret(name: string, more = {}) {
  return appFiles(name, { 'externalsecret.yaml': readsByName(name, ['api-key']), ...more });
}

async function seedRepository(): Promise<void> {
  await cluster.adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: 'media' } });
  for (const name of ['jellyfin', 'pruned', 'unpruned'])
    await asRoot('POST', `kv/data/media/${name}`, {
      options: { cas: 0 },
      data: { 'api-key': `before-${name}` },
    });
  homelab = await hostRepository(cluster, {
    ...appFiles('jellyseerr'),
    ...appFiles('manual'),
    ...appFiles('failing'),
    ...withSecret('pruned'),
    ...withSecret('unpruned'),
    ...withSecret('jellyfin', { 'deployment.yaml': deployment }),
  });
  await cluster.argoCd.addRepository(homelab.repository.url, cluster.gitea.admin);
}

async function createApplications(): Promise<void> {
  const { adminApi } = cluster;
  const { url } = homelab.repository;
  const type = { apiVersion: 'argoproj.io/v1alpha1' };
  await adminApi.need('POST', `${argo}/appprojects`, {
    ...type,
    kind: 'AppProject',
    metadata: { name: 'restricted' },
    spec: {
      sourceRepos: ['*'],
      destinations: [{ server: '*', namespace: '*' }],
      namespaceResourceBlacklist: [{ group: 'external-secrets.io', kind: 'ExternalSecret' }],
    },
  });
  for (const [name, spec] of Object.entries(specs))
    await createApplication(adminApi, {
      name,
      url,
      path: `${appsFolder}/${name}/app`,
      destination: 'media',
      spec,
    });
  const directories = [
    { path: `${appsFolder}/*/app` },
    ...Object.keys(specs).map((name) => ({ path: `${appsFolder}/${name}/app`, exclude: true })),
  ];
  const { spec } = applicationManifest({ name: '', url, path: '{{.path.path}}', destination: 'media' });
  await adminApi.need('POST', `${argo}/applicationsets`, {
    ...type,
    kind: 'ApplicationSet',
    metadata: { name: 'media' },
    spec: {
      goTemplate: true,
      generators: [{ git: { repoURL: url, revision: 'main', directories, requeueAfterSeconds: 3600 } }],
      template: { metadata: { name: '{{index .path.segments 3}}' }, spec },
    },
  });
  await application('manual').sync();
  const head = await homelab.bare.resolve('main');
  for (const name of ['jellyfin', 'jellyseerr', 'pruned', ...Object.keys(specs)])
    await application(name).applied(head);
}

beforeAll(async () => {
  if (missing !== false) return;
  const building = buildBundle();
  cluster = await startCluster(servers);
  bundle = await building;
  asRoot = vaultCall(cluster.vault.address, cluster.vault.rootToken);
  asBot = await cluster.apiOf(bot);
  await seedRepository();
  await createApplications();
  await policyInForce(asBot);
  const may = ['read', 'propose', 'remove', 'rotate', 'policy'];
  site = await startGitopsSite({
    cluster,
    homelab,
    files: await writeBotFiles(cluster),
    bundle,
    configuration: {
      grants: [{ to: [people.requester], may, namespaces: ['media'], paths: ['media/**'] }],
      operations: { leaseSeconds: 15 },
    },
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

describe('the admission policy', () => {
  const refresh = { 'argocd.argoproj.io/refresh': 'normal' };

  test.each([
    ['the source', { spec: { source: { path: 'elsewhere' } } }],
    ['the spec, together with a refresh', { metadata: { annotations: refresh }, spec: { project: 'other' } }],
    ['a field, by removing it', { spec: { syncPolicy: null } }],
    ['the operation', { operation: { sync: { prune: true } } }],
    ['the status', { status: { sync: { status: 'Unknown' } } }],
    ['the status, by removing it', { status: null }],
    ['a finalizer', { metadata: { finalizers: ['resources-finalizer.argocd.argoproj.io/background'] } }],
    ['a label', { metadata: { labels: { a: 'b' } } }],
    ['the owner', { metadata: { ownerReferences: null } }],
    ['another annotation', { metadata: { annotations: { 'argocd.argoproj.io/skip-reconcile': 'true' } } }],
  ])('refuses this change to an Application: %s', async (_what, patch) => {
    const { status, body } = await asBot.patch('merge', application('jellyfin').path, patch);
    expect([status, body.message]).toEqual([422, expect.stringContaining('chatelaine may')]);
  });

  test.each([
    ['the template', { spec: { template: { spec: { project: 'other' } } } }],
    ['the generators', { spec: { generators: [] } }],
    ['another annotation', { metadata: { annotations: refresh } }],
  ])('refuses this change to an ApplicationSet: %s', async (_what, patch) => {
    const { status, body } = await asBot.patch('merge', `${argo}/applicationsets/media`, patch);
    expect([status, body.message]).toEqual([422, expect.stringContaining('chatelaine may')]);
  });

  test('allows a request to hydrate an Application', async () => {
    const patch = { metadata: { annotations: { 'argocd.argoproj.io/hydrate': 'normal' } } };
    expect((await asBot.patch('merge', `${application('jellyfin').path}?dryRun=All`, patch)).status).toBe(
      200,
    );
  });

  test('is backed by a role that allows no other write', async () => {
    const answers = await Promise.all([
      asBot.call('DELETE', application('jellyfin').path),
      asBot.call(
        'POST',
        `${argo}/applications`,
        applicationManifest({ name: 'x', url: 'x', path: 'x', destination: 'x' }),
      ),
      asBot.patch('merge', `${argo}/applicationsets/media/status`, {}),
      asBot.patch('merge', `${argo}/appprojects/default`, {}),
    ]);
    expect(answers.map(({ status }) => status)).toEqual([403, 403, 403, 403]);
  });
});

describe('a merged pull request', () => {
  const cards = new Map<string, Follow>();
  const card = (name: string, title: RegExp): Promise<string> =>
    cards.get(name)?.(title) ?? Promise.resolve('');
  const isInVault = async (name: string): Promise<boolean> =>
    (await asRoot('GET', `kv/data/media/${name}`)).status === 200;

  // The pull requests are reviewed side by side, so most of them are applied with a later commit.
  beforeAll(async () => {
    if (missing !== false) return;
    const lines = [
      ...['jellyseerr', 'bazarr', 'manual', 'failing'].map((name) => [
        name,
        `new media/${name} api-key --category application`,
      ]),
      ...['pruned', 'unpruned'].map((name) => [name, `remove media/${name} --confirm`]),
    ];
    for (const [name, line] of lines) {
      cards.set(name, await asker.ask(`/secret ${line}`));
      await card(name, /waiting for approval/);
    }
    await Promise.all([...cards.values()].map((each) => approveAndMerge(homelab, each)));
  });

  test.each([
    ['a directory that has an Application', 'jellyseerr'],
    ['a new directory under an ApplicationSet', 'bazarr'],
  ])('takes a new secret live in %s', async (_where, name) => {
    const live = await card(name, ended);
    expect(live).toContain(`✅ media/${name} has been created`);
    expect(live).toMatch(new RegExp(`✓ Argo CD applied [0-9a-f]{7} \\(argocd/${name}\\)`));
    expect(live).not.toContain('Flux');
    const values = noteValues(cluster);
    expect(await values.inSecret(`${name}-secret`, 'api-key')).toBe(await values.inVault(name, 'api-key'));
  });

  test('waits for a manual sync', async () => {
    expect(await card('manual', /not applied yet/)).toContain(
      'argocd/manual doesn’t have automated sync enabled',
    );
    expect((await cluster.adminApi.call('GET', `${externalSecrets}/manual`)).status).toBe(404);
    await application('manual').sync();
    expect(await card('manual', ended)).toContain('✅ media/manual has been created');
  });

  test('explains a failed sync, and finishes once it is fixed', async () => {
    expect(await card('failing', /not applied yet/)).toContain(
      'sync of Application argocd/failing failed. Its project doesn’t allow the change',
    );
    await application('failing').patch({ spec: { project: 'default' } });
    await application('failing').sync();
    expect(await card('failing', ended)).toContain('✅ media/failing has been created');
  });

  test('deletes a removed value once Argo CD has pruned the ExternalSecret', async () => {
    expect(await card('pruned', ended)).toContain('✅ media/pruned has been removed');
    expect(await isInVault('pruned')).toBe(false);
  });

  test('keeps a removed value until someone prunes', async () => {
    expect(await card('unpruned', /not applied yet/)).toContain('argocd app sync argocd/unpruned --prune');
    expect(await isInVault('unpruned')).toBe(true);
    await application('unpruned').sync({ prune: true });
    expect(await card('unpruned', ended)).toContain('✅ media/unpruned has been removed');
    expect(await isInVault('unpruned')).toBe(false);
  });
});

test('a rotation survives self-heal', async () => {
  const { adminApi } = cluster;
  const stopKubelet = startKubelet(adminApi, ['media']);
  try {
    const card = await asker.ask('/secret rotate media/jellyfin api-key --location vault-only');
    expect(await card(ended)).toContain('✅ Rotated');
  } finally {
    await stopKubelet();
  }
  const path = '/apis/apps/v1/namespaces/media/deployments/jellyfin';
  const restarted = (await adminApi.need('GET', path)).spec.template;
  expect(restarted.metadata.annotations).toHaveProperty(['chatelaine.dev/restarted-by']);
  expect((await application('jellyfin').refresh()).status.sync.status).toBe('Synced');

  // Real drift makes Argo CD apply the Deployment again.
  await adminApi.patch('merge', path, {
    spec: { template: { spec: { containers: [{ name: 'app', image: 'app:2' }] } } },
  });
  await expect
    .poll(async () => (await adminApi.need('GET', path)).spec.template, { timeout: 30_000 })
    .toEqual(restarted);
});
