import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { freePort } from '../../playground/free-port.ts';
import type { Received } from '../../playground/http-stand-in.ts';
import { people } from '../../playground/slack/seed.ts';
import { findLeaks, type Place } from '../scenarios/bot/find-leaks.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import { addLeaseNamespace, type BotSite, keepReplicas } from './bot-world.ts';
import { bringByPage, pageLinkIn } from './bring-value.ts';
import { type Asker, askIn, numberIn } from './follow-cards.ts';
import { personOn } from './gitea-person.ts';
import {
  allOfGit,
  appFiles,
  appsFolder,
  gitopsServers,
  giveFluxAgeKey,
  type Homelab,
  readsByName,
  seedHomelab,
  startGitopsSite,
} from './gitops-world.ts';
import { everywhere } from './look-everywhere.ts';
import { type NotedValues, noteValues } from './note-values.ts';
import { bot, type ClusterWith, startCluster } from './servers/cluster.ts';
import { isReady } from './servers/flux-folder.ts';
import { whyNot } from './servers/locate.ts';
import { until } from './servers/until.ts';
import { policyInForce, type VaultCall, vaultCall, writeBotFiles } from './support.ts';
import { approveAndMerge, expectStory, throughReview } from './through-review.ts';

/*
 * Tests `/secret new` from the Slack form until the secret is applied. The bot runs with its own permissions,
 * and only Slack is simulated. A second user approves and merges on Gitea, and Flux applies the change.
 */

const servers = { ...gitopsServers, certManager: true } as const;
const missing = await whyNot('gitea');
const objects = '/apis/external-secrets.io/v1/namespaces/media/externalsecrets';

let cluster: ClusterWith<typeof servers>;
let homelab: Homelab;
let asRoot: VaultCall;
let bundle: Bundle;
let site: BotSite;
let asker: Asker;
let noted: NotedValues;
const replicas = keepReplicas();
const transcript: Received[] = [];
/** The responses of the one-time page. */
const pages: string[] = [];

async function seed(): Promise<void> {
  const { adminApi } = cluster;
  const key = await giveFluxAgeKey(cluster);
  await adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: 'media' } });
  await adminApi.need('POST', '/apis/cert-manager.io/v1/clusterissuers', {
    apiVersion: 'cert-manager.io/v1',
    kind: 'ClusterIssuer',
    metadata: { name: 'letsencrypt' },
    spec: { selfSigned: {} },
  });
  const names = [
    'jellyseerr',
    'postgres',
    'recyclarr',
    'overseerr',
    'prowlarr',
    'sonarr',
    'bazarr',
    'lidarr',
    'tautulli',
    'wizarr',
  ];
  homelab = await seedHomelab(cluster, {
    files: {
      ...Object.assign({}, ...names.map((name) => appFiles(name))),
      ...key.files,
    },
    spec: { postBuild: { substitute: { DOMAIN: 'example.org' } }, ...key.spec },
  });
}

async function startTheBot(): Promise<void> {
  site = await startGitopsSite({
    cluster,
    homelab,
    files: await writeBotFiles(cluster),
    bundle,
    record: (received) => void transcript.push(received),
    configuration: {
      grants: [
        { to: [people.requester], may: ['read', 'propose', 'remove'], namespaces: ['media'] },
        { to: [people.requester], may: ['set'], namespaces: ['media'], paths: ['media/**'] },
        { to: [people.requester], may: ['propose'], namespaces: ['media'], paths: ['media/invites'] },
      ],
      gitops: { issuer: { name: 'letsencrypt' } },
      // No bot dies in these tests, so don't let a slow one on a busy machine count as dead.
      operations: { leaseSeconds: 15 },
    },
  });
  asker = askIn(site.slack, replicas.output);
  await replicas.start(site);
}

beforeAll(async () => {
  if (missing !== false) return undefined;
  const building = buildBundle();
  cluster = await startCluster(servers);
  bundle = await building;
  asRoot = vaultCall(cluster.vault.address, cluster.vault.rootToken);
  noted = noteValues(cluster);
  await seed();
  await policyInForce(await cluster.apiOf(bot));
  await startTheBot();
  return undefined;
});
beforeEach(({ skip }) => skip(missing !== false, String(missing)));
afterAll(async () => {
  await site?.close();
  await bundle?.remove();
  await cluster?.stop();
});

describe('a request from the form', () => {
  test('creates an application secret', async () => {
    const card = await asker.askByForm('application', {
      target: 'media/jellyseerr',
      properties: 'api-key',
      reason: 'the new app',
    });
    const turns = await throughReview(homelab, card);
    expectStory(turns, {
      change: 'New secret media/jellyseerr',
      outcome: 'media/jellyseerr has been created',
      written: ['Reason: “the new app”', '✓ wrote v1 of kv/media/jellyseerr to Vault'],
      seen: 'media/jellyseerr has v1',
    });
    const value = await noted.inVault('jellyseerr', 'api-key');
    expect(await noted.inSecret('jellyseerr-secret', 'api-key')).toBe(value);
    expect(await homelab.bare.read('main', `${appsFolder}/jellyseerr/app/kustomization.yaml`)).toContain(
      '  - ./configmap.yaml\n  - ./externalsecret.yaml\n',
    );
  });

  test('creates an infrastructure secret', async () => {
    const card = await asker.askByForm('infrastructure', {
      target: 'media/postgres',
      properties: 'session-key\npassword',
    });
    const turns = await throughReview(homelab, card);
    expectStory(turns, {
      change: 'New secret media/postgres',
      outcome: 'media/postgres has been created',
      written: ['✓ wrote v1 of kv/media/postgres to Vault'],
      seen: 'media/postgres has v1',
    });
    const value = await noted.inVault('postgres', 'password');
    expect(await noted.inSecret('postgres-secret', 'password')).toBe(value);
    expect(await noted.inSecret('postgres-secret', 'session-key')).toBe(
      await noted.inVault('postgres', 'session-key'),
    );
  });

  test('creates a bootstrap secret without storing it in Vault', async () => {
    const card = await asker.askByForm('bootstrap', {
      target: 'media/recyclarr',
      properties: 'session-key',
    });
    const turns = await throughReview(homelab, card);
    expectStory(turns, {
      change: 'New secret media/recyclarr',
      outcome: 'media/recyclarr has been created',
      seen: 'Secret media/recyclarr is in the inventory of flux-system/apps',
    });
    noted.note('media/recyclarr', await noted.inSecret('recyclarr', 'session-key'));
    expect((await asRoot('GET', 'kv/metadata/media/recyclarr')).status).toBe(404);
  });

  test('creates a certificate without handling any value', async () => {
    const card = await asker.askByForm('certificate', {
      target: 'media/overseerr',
      dns: 'overseerr.example.org',
    });
    const turns = await throughReview(homelab, card);
    expectStory(turns, {
      change: 'New certificate media/overseerr',
      outcome: 'media/overseerr has been created',
      seen: 'media/overseerr was issued, valid until 20',
    });
    const path = '/apis/cert-manager.io/v1/namespaces/media/certificates/overseerr';
    expect(isReady(await cluster.adminApi.need('GET', path))).toBe(true);
    noted.note('the key of media/overseerr', (await noted.inSecret('overseerr-tls', 'tls.key')).slice(100));
  });
});

test('leaves nothing behind if its pull request is closed', async () => {
  const card = await asker.askByForm('application', { target: 'media/prowlarr', properties: 'api-key' });
  const number = numberIn(await card(/waiting for approval/));
  await homelab.closePull(number);
  expect(await card(/was not added/)).toContain(
    `media/prowlarr was not added\n  Pull request #${number} was closed without being merged.`,
  );
  expect((await asRoot('GET', 'kv/metadata/media/prowlarr')).status).toBe(404);
  expect((await cluster.adminApi.call('GET', `${objects}/prowlarr`)).status).toBe(404);
});

/** Changes `main` with a pull request, which makes Gitea recheck the others for conflicts. */
async function mergeByPerson(
  branch: string,
  changes: Readonly<Record<string, string | null>>,
): Promise<void> {
  const { reviewer, repository, bare } = homelab;
  const branches = `repos/${repository.path}/branches`;
  const names = { new_branch_name: branch, old_branch_name: 'main' };
  await cluster.gitea.reviewer.need('POST', branches, names);
  await reviewer.push(branch, changes);
  const number = await reviewer.open(branch, 'Change by a person');
  await reviewer.setStatus(await bare.resolve(branch), 'chatelaine/second-person', 'success');
  await until(() => reviewer.merge(number, 'merge').then(() => true), { what: `the merge of #${number}` });
}

test('is proposed again in a new pull request after a conflict', async () => {
  const card = await asker.ask('/secret new media/tautulli api-key --category application');
  const before = numberIn(await card(/waiting for approval/));
  await homelab.reviewer.review(before, 'approve');
  const neighbour = { 'deployment.yaml': 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: neighbour\n' };
  await mergeByPerson('neighbour', appFiles('tautulli', neighbour));
  await card(/which conflicted with the base branch/);
  const { number, waits, live } = await throughReview(homelab, card);
  expect(number).not.toBe(before);
  expect(waits).toContain(`Approvals of #${before} don’t carry over.`);
  expect(live).toMatch(/^✅ media\/tautulli has been created/);
  await noted.inVault('tautulli', 'api-key');
  expect(await homelab.bare.read('main', `${appsFolder}/tautulli/app/kustomization.yaml`)).toContain(
    '  - ./configmap.yaml\n  - ./deployment.yaml\n  - ./externalsecret.yaml\n',
  );
});

test('adds a key to an existing secret, and writes it after the merge', async () => {
  const card = await asker.ask('/secret new media/jellyseerr session-key --category application');
  expect(await card(/waiting for approval/)).toContain('write session-key to kv/media/jellyseerr');
  const before = await noted.inSecret('jellyseerr-secret', 'api-key');
  expect((await asRoot('GET', 'kv/data/media/jellyseerr')).body.data.metadata.version).toBe(1);
  const { live } = await throughReview(homelab, card);
  expect(live).toMatch(/^✅ session-key in media\/jellyseerr has been added/);
  const added = await noted.inVault('jellyseerr', 'session-key', 2);
  expect(await noted.inSecret('jellyseerr-secret', 'session-key')).toBe(added);
  expect(await noted.inSecret('jellyseerr-secret', 'api-key')).toBe(before);
});

test('follows a review that changes the path, the file and a key', async () => {
  const card = await asker.ask('/secret new media/wizarr api-key --kind hex');
  const number = numberIn(await card(/waiting for approval/));
  const branch = await homelab.branchOf(number);
  const folder = `${appsFolder}/wizarr/app`;
  const listed = (await homelab.bare.read(branch, `${folder}/kustomization.yaml`)) ?? '';
  // The reviewer has no grant, so the requester pushes the edit.
  await personOn(`repos/${homelab.repository.path}`, cluster.gitea.admin).push(branch, {
    [`${folder}/externalsecret.yaml`]: null,
    [`${folder}/secret.yaml`]: readsByName('wizarr', ['TOKEN']).replace('media/wizarr', 'media/invites'),
    [`${folder}/kustomization.yaml`]: listed.replace('externalsecret.yaml', 'secret.yaml'),
  });
  await card(/will read “TOKEN” from kv\/media\/invites/);
  const { live } = await throughReview(homelab, card);
  expect(live).toMatch(/^✅ media\/wizarr has been created/);
  const value = await noted.inVault('invites', 'TOKEN');
  expect(value).toMatch(/^[0-9a-f]{64}$/);
  expect(await noted.inSecret('wizarr-secret', 'TOKEN')).toBe(value);
  expect((await asRoot('GET', 'kv/metadata/media/wizarr')).status).toBe(404);
});

test('removes a secret from Git, the cluster and Vault', async () => {
  const card = await asker.ask('/secret remove media/postgres --confirm');
  const { live } = await throughReview(homelab, card);
  expect(live).toMatch(/^✅ media\/postgres has been removed\n +Deleted kv\/media\/postgres/);
  expect((await cluster.adminApi.call('GET', `${objects}/postgres`)).status).toBe(404);
  expect(await homelab.bare.read('main', `${appsFolder}/postgres/app/kustomization.yaml`)).not.toContain(
    'externalsecret',
  );
  const { data } = (await asRoot('GET', 'kv/metadata/media/postgres')).body;
  expect(data.versions['1']).toMatchObject({ destroyed: false, deletion_time: expect.stringMatching(/^20/) });
});

test('asks for a user-provided value after the merge, and creates the path', async () => {
  const typed = 'CANARY-page "&<ä>-41d7f0';
  const card = await asker.ask('/secret new media/sonarr token --category application --kind typed');
  await card(/waiting for approval/);
  await approveAndMerge(homelab, card);
  expect(await card(/^⏳ media\/sonarr needs a value for “token”/)).toContain(
    '/secret set media/sonarr token',
  );
  const shown = await asker.ask('/secret set media/sonarr token');
  const url = pageLinkIn(await shown(/“token” in media\/sonarr/));
  expect(await bring(url, typed)).toContain('“token” in media/sonarr was written as v1');
  expect(await card(/^(?:✅|🟠|🔴)/u)).toMatch(/^✅ media\/sonarr has been created/);
  expect(await noted.inVault('sonarr', 'token')).toBe(typed);
  expect(await noted.inSecret('sonarr-secret', 'token')).toBe(typed);
  expect(await bring(url, 'CANARY-again')).toContain('This link has already been used');
});

/** Submits a value on the page, and returns the response. */
async function bring(url: string, value: string): Promise<string> {
  const said = await bringByPage(url, value);
  pages.push(said.opened, said.given);
  return said.given;
}

describe('with webhooks instead of polling', () => {
  const namespace = 'chatelaine-hooked';
  const secret = 'CANARY-hook-2b7e90d4c1aa';
  const leases = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases?`;
  let hooked: BotSite;
  let hook: { url: string; id?: number };
  let by: Asker;

  /** How often the bot has checked for proposals that a webhook flagged. Only the leader does this. */
  const looks = (): number =>
    transcript.filter(({ url }) => url.startsWith(leases) && url.includes('proposal')).length;

  beforeAll(async () => {
    if (missing !== false) return;
    const port = await freePort();
    await addLeaseNamespace(cluster, namespace);
    hooked = await startGitopsSite({
      cluster,
      homelab,
      files: await writeBotFiles(cluster),
      bundle: { ...bundle, env: { ...bundle.env, HOOK_SECRET: secret } },
      namespace,
      record: (received) => void transcript.push(received),
      git: { pollSeconds: 3600, webhook: { port, secret: { env: 'HOOK_SECRET' } } },
      configuration: { operations: { leaseSeconds: 15 } },
    });
    by = askIn(hooked.slack, replicas.output);
    hook = { url: `http://127.0.0.1:${port}/webhook` };
    await replicas.start(hooked);
    // The hourly poll has finished.
    await until(async () => looks() > 0, { what: 'the bot to lead' });
  });
  afterAll(() => hooked?.close());

  /** Registers the webhook again, because Gitea can't change the secret of an existing one. */
  async function register(signedWith: string): Promise<void> {
    const hooks = `repos/${homelab.repository.path}/hooks`;
    const { admin } = cluster.gitea;
    if (hook.id !== undefined) await admin.need('DELETE', `${hooks}/${hook.id}`);
    const config = { url: hook.url, content_type: 'json', secret: signedWith };
    const events = ['pull_request', 'pull_request_review'];
    hook.id = (await admin.need('POST', hooks, { type: 'gitea', active: true, events, config })).id;
  }

  test('ignores a webhook with the wrong signature, and goes live after a valid one', async () => {
    const card = await by.ask('/secret new media/bazarr api-key --category application');
    const number = numberIn(await card(/waiting for approval/));
    await register('another-secret-altogether');
    await homelab.reviewer.review(number, 'approve');
    const refused = (): boolean => replicas.output().includes('webhook refused');
    await until(async () => refused(), { what: 'the delivery to be refused' });
    const [then, asked] = [looks(), transcript.length];
    await until(async () => looks() > then + 1, { what: 'the bot to have looked twice' });
    const since = transcript.slice(asked).filter(({ server }) => server === 'gitea');
    expect(since.map(({ url }) => url)).toEqual([]);
    await card(/waiting for approval/);

    await register(secret);
    const turns = await throughReview(homelab, card);
    expectStory(turns, {
      change: 'New secret media/bazarr',
      outcome: 'media/bazarr has been created',
      written: ['✓ wrote v1 of kv/media/bazarr to Vault'],
      seen: 'media/bazarr has v1',
    });
    expect(await noted.inSecret('bazarr-secret', 'api-key')).toBe(await noted.inVault('bazarr', 'api-key'));
  });

  test('leaves nothing behind after a pull request is closed', async () => {
    await register(secret);
    const card = await by.ask('/secret new media/lidarr api-key --category application');
    const number = numberIn(await card(/waiting for approval/));
    await homelab.closePull(number);
    await card(/was not added/);
  });

  test('never reveals the webhook secret', () => {
    const texts = [replicas.output(), JSON.stringify(hooked.slack.history), JSON.stringify(transcript)];
    expect(
      findLeaks(
        [{ name: 'the webhook’s', value: secret }],
        texts.map((text) => ({ at: 'here', text })),
      ),
    ).toEqual([]);
  });
});

test('leaks no value to Git, Slack or a log', async () => {
  const names = ['jellyseerr', 'postgres', 'sonarr', 'bazarr'];
  const gitToken = cluster.gitea.bot.token;
  const seen = await everywhere({
    cluster,
    slack: site.slack,
    output: replicas.output(),
    transcript,
    names,
    gitToken,
  });
  const page = { at: 'the one-time page', text: pages.join('\n') };
  const places: readonly Place[] = [...seen, page, ...(await allOfGit(cluster, homelab))];
  expect(places.filter(({ at }) => at.startsWith('pull request'))).toHaveLength(14);
  expect(noted.all).toHaveLength(10);
  expect(findLeaks(noted.all, places)).toEqual([]);
  const planted = { name: 'planted', value: 'resources:\n  - ./configmap.yaml\n  - ./externalsecret.yaml' };
  expect(findLeaks([planted], places).map(({ at }) => at.split(' ')[0])).toContain('git');
});
