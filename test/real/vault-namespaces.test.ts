/** Two teams have `kv/billing/api` on one OpenBao server: one in the root namespace, and one in the namespace `team-b`. */

import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { signing, signingKeys } from '../../playground/configuration.ts';
import { app, people } from '../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../playground/slack/stand-in.ts';
import { ask } from '../scenarios/bot/ask.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import { startBotProcess } from '../support/start-bot.ts';
import { startNewUser } from './new-user.ts';
import { makeBareRepository } from './servers/bare-repository.ts';
import { bot, type RealCluster } from './servers/cluster.ts';
import { until } from './servers/until.ts';
import { type BotFiles, policyInForce, useCluster, vaultCall, writeBotFiles } from './support.ts';

const inTeam = { 'x-vault-namespace': 'team-b' };
const before = 'the-value-before-rotation';

async function asRoot({ vault }: RealCluster, method: string, path: string, body?: object, headers = {}) {
  const answer = await vaultCall(vault.address, vault.rootToken)(method, path, body, headers);
  expect(answer.status, path).toBeLessThan(300);
  return answer.body;
}

/** Adds the ExternalSecret `api` to a new Kubernetes namespace, with a store that has its own token. */
async function addReader(
  cluster: RealCluster,
  namespace: string,
  store: object,
  headers = {},
): Promise<void> {
  const policy = 'path "*" { capabilities = ["read"] }';
  await asRoot(cluster, 'PUT', 'sys/policies/acl/read-all', { policy }, headers);
  const { auth } = await asRoot(cluster, 'POST', 'auth/token/create', { policies: ['read-all'] }, headers);
  const { adminApi } = cluster;
  await adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
  await adminApi.need('POST', `/api/v1/namespaces/${namespace}/secrets`, {
    metadata: { name: 'login' },
    stringData: { token: auth.client_token },
  });
  const create = (kind: string, spec: object) =>
    adminApi.need('POST', `/apis/external-secrets.io/v1/namespaces/${namespace}/${kind.toLowerCase()}s`, {
      apiVersion: 'external-secrets.io/v1',
      kind,
      metadata: { name: 'api' },
      spec,
    });
  const login = { tokenSecretRef: { name: 'login', key: 'token' } };
  await create('SecretStore', {
    provider: { vault: { server: cluster.vault.address, path: 'kv', version: 'v2', auth: login, ...store } },
  });
  await create('ExternalSecret', {
    secretStoreRef: { kind: 'SecretStore', name: 'api' },
    data: [{ secretKey: 'TOKEN', remoteRef: { key: 'billing/api', property: 'token' } }],
  });
  await until(() => tokenIn(cluster, namespace), { what: `the first sync in ${namespace}` });
}

async function tokenIn({ adminApi }: RealCluster, namespace: string): Promise<string | undefined> {
  const { status, body } = await adminApi.call('GET', `/api/v1/namespaces/${namespace}/secrets/api`);
  return status === 200 ? atob(body.data?.TOKEN ?? '') : undefined;
}

/** Gives the bot the same role in the Vault namespace as in the root namespace. */
async function addBotRole(cluster: RealCluster): Promise<void> {
  const { url, ca } = cluster;
  const reviewer = await cluster.tokenOf({ namespace: 'security', name: 'vault' });
  const { policy } = (await asRoot(cluster, 'GET', 'sys/policies/acl/chatelaine')).data;
  const requests = {
    'sys/auth/kubernetes': { type: 'kubernetes' },
    'auth/kubernetes/config': {
      kubernetes_host: url,
      kubernetes_ca_cert: ca,
      token_reviewer_jwt: reviewer,
      disable_local_ca_jwt: true,
    },
    'sys/policies/acl/chatelaine': { policy },
    'auth/kubernetes/role/chatelaine': {
      bound_service_account_names: bot.name,
      bound_service_account_namespaces: bot.namespace,
      audience: 'vault',
      token_policies: 'chatelaine',
    },
  };
  for (const [path, body] of Object.entries(requests)) await asRoot(cluster, 'POST', path, body, inTeam);
}

const cluster = useCluster(async (started) => {
  await asRoot(started, 'POST', 'sys/namespaces/team-b', {});
  await asRoot(started, 'POST', 'sys/mounts/kv', { type: 'kv', options: { version: '2' } }, inTeam);
  const write = (headers: object) =>
    asRoot(started, 'POST', 'kv/data/billing/api', { options: { cas: 0 }, data: { token: before } }, headers);
  await write({});
  // A new KV v2 mount rejects requests for a moment.
  await until(
    () =>
      write(inTeam).then(
        () => true,
        () => false,
      ),
    { what: 'the mount in team-b' },
  );
  await addBotRole(started);
  await addReader(started, 'team-a', {});
  await addReader(started, 'team-b', { namespace: 'team-b' }, inTeam);
});

let slack: SlackStandIn;
let files: BotFiles;
let bundle: Bundle;

beforeAll(async () => {
  [slack, files, bundle] = await Promise.all([startSlack(), writeBotFiles(cluster()), buildBundle()]);
  await policyInForce(await cluster().apiOf(bot));
});

afterAll(() => slack?.close());

/** Starts a bot for the root namespace, and optionally for `team-b` as a second Vault. */
async function startBot({ hasTeam }: { readonly hasTeam: boolean }): Promise<void> {
  const { url, vault } = cluster();
  const root = {
    address: vault.address,
    auth: { kubernetes: { role: 'chatelaine', tokenFile: files.vaultToken } },
  };
  const started = await startBotProcess({
    program: bundle.program,
    env: { ...bundle.env, SLACK_BOT_TOKEN: app.botToken, SLACK_APP_TOKEN: app.appToken, ...signingKeys },
    configuration: {
      slack: {
        botToken: { env: 'SLACK_BOT_TOKEN' },
        appToken: { env: 'SLACK_APP_TOKEN' },
        apiUrl: slack.apiUrl,
      },
      vault: { ...root, name: 'main' },
      ...(hasTeam && {
        vaults: [{ ...root, name: 'team-b', namespace: 'team-b' }],
        clusters: [{ name: 'home', local: true, vaults: ['main', 'team-b'] }],
      }),
      kubernetes: { server: url, tokenFile: files.kubernetesToken, caFile: files.ca },
      grants: [{ to: [people.admin], may: ['read', 'rotate', 'policy'], namespaces: ['*'], clusters: ['*'] }],
      signing,
      limits: { pauseSeconds: 0, settleSeconds: 0, watchSeconds: 0 },
    },
  });
  onTestFinished(async () => {
    await started.stop();
  });
  await started.ready;
  await until(async () => (await ask({ slack }, '/secret list')).text.includes('team-a/api'), {
    what: 'the caches',
  });
}

function rotate(team: string) {
  return ask({ slack }, `/secret rotate ${team}/api token --location vault-only`);
}

test('the same path in another Vault namespace is another secret', async () => {
  await startBot({ hasTeam: false });
  expect((await rotate('team-a')).text).toMatch(/^✅/);
  expect(await tokenIn(cluster(), 'team-a')).not.toBe(before);
  expect((await rotate('team-b')).text).toMatch(/was not rotated.*Vault namespace/s);
  expect(await tokenIn(cluster(), 'team-b')).toBe(before);
});

test('each namespace can be configured as a Vault, and a store that reaches into one is noticed', async () => {
  await startBot({ hasTeam: true });
  const ofTeamA = await tokenIn(cluster(), 'team-a');
  expect((await rotate('team-b')).text).toMatch(/^✅/);
  const { data } = await asRoot(cluster(), 'GET', 'kv/data/billing/api', undefined, inTeam);
  expect(data.data.token).not.toBe(before);
  expect(await tokenIn(cluster(), 'team-b')).toBe(data.data.token);
  expect(await tokenIn(cluster(), 'team-a')).toBe(ofTeamA);
  await addReader(cluster(), 'audit', { path: 'team-b/kv' });
  expect(await tokenIn(cluster(), 'audit')).toBe(data.data.token);
  await until(async () => (await ask({ slack }, '/secret uses team-b/api')).text.includes('audit/api'), {
    what: 'the store in the root namespace',
  });
  expect((await rotate('team-b')).text).toMatch(/^🟠.*audit\/api/s);
  expect((await rotate('team-a')).text).toMatch(/^✅/);
});

test('`init vault` sets up a Vault namespace, which has no audit settings', async () => {
  const { folder, vault } = cluster();
  const repository = await makeBareRepository(join(folder, 'team.git'));
  const config = {
    vault: { address: vault.address, namespace: 'team-b', auth: { kubernetes: { role: 'new' } } },
  };
  await repository.commit('main', 'Begin', { 'chatelaine-values.yaml': JSON.stringify({ config }) });
  const person = await startNewUser({
    home: join(folder, 'home'),
    repository: { url: repository.folder },
    gitEnv: {},
    program: bundle.program,
    env: { ...bundle.env, BAO_ADDR: vault.address, BAO_TOKEN: vault.rootToken },
  });
  expect(await person.type('chatelaine init vault', 'yes\n')).toContain('an admin of the root namespace');
  expect(
    (await asRoot(cluster(), 'GET', 'auth/kubernetes/role/new', undefined, inTeam)).data.token_policies,
  ).toEqual(['chatelaine']);
  expect(await person.type('chatelaine init vault')).toContain('✓ Vault is already set up');
});
