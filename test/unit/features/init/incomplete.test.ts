/** `init` outside the reference setup: without SOPS, with other stores, and in clusters that lack something. */

import { writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { homelabFiles } from '../../../../playground/git-host/seed.ts';
import { app, people } from '../../../../playground/slack/seed.ts';
import { startWorld, type World } from '../../../../playground/world.ts';
import { addVaultPods, openLaptop } from './run-init.ts';

let world: World;
beforeAll(async () => {
  world = await startWorld({ rateLimits: false });
  addVaultPods(world);
});
afterAll(() => world.close());
afterEach(() => {
  if (storedTokens() !== undefined) world.kubernetes.remove('Secret', 'keys', 'chatelaine-tokens');
  world.kubernetes.faults.missingGroups.clear();
  world.kubernetes.faults.oldExternalSecrets = false;
});

const release = 'kubernetes/apps/keys/chatelaine/app/helmrelease.yaml';

function storedTokens(): Record<string, string> | undefined {
  const data = world.kubernetes.object('Secret', 'keys', 'chatelaine-tokens')?.data;
  return data && Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
}

async function withoutSops() {
  const { '.sops.yaml': _rules, ...files } = homelabFiles();
  const laptop = await openLaptop(world, { files });
  onTestFinished(() => laptop.remove());
  const env = { BOT: app.botToken, APP: app.appToken, GIT: world.gitHost.botToken };
  const tokens = { botToken: { env: 'BOT' }, appToken: { env: 'APP' }, gitToken: { env: 'GIT' } };
  const usual = { ...tokens, namespace: 'keys', chart: 'somebody' };
  const run = (answers: object = {}) =>
    laptop.answer({ ...usual, administrators: 'ada', createSecret: true, ...answers }, { env });
  return { laptop, run };
}

describe('without SOPS', () => {
  test('the Secret is created in the cluster with its namespace, and no token is shown or written', async () => {
    const { laptop, run } = await withoutSops();
    const { code, text } = await run();
    expect(text).toContain('✓ Created the Secret keys/chatelaine-tokens');
    expect(code).toBe(0);
    expect(storedTokens()).toEqual({
      'bot-token': app.botToken,
      'app-token': app.appToken,
      'git-token': world.gitHost.botToken,
      'signing-keys': expect.stringMatching(/^[0-9a-f]{64}$/),
      'terminal-keys': expect.stringMatching(/^[0-9a-f]{64}$/),
    });
    expect(world.kubernetes.object('Namespace', undefined, 'keys')?.metadata.labels).toMatchObject({
      'pod-security.kubernetes.io/enforce': 'restricted',
    });
    const seen = [text, ...(await laptop.files()).values()].join('\n');
    for (const value of Object.values(storedTokens() ?? {})) {
      expect(seen).not.toContain(value);
      expect(seen).not.toContain(btoa(value));
    }
  });

  test('an existing Secret is kept, and a deleted one comes back with the Git token', async () => {
    const { run } = await withoutSops();
    await run();
    const first = storedTokens();
    expect(await run()).toMatchObject({ code: 0, text: expect.stringContaining('already exists') });
    const inNewClone = await (await withoutSops()).run({ administrators: 'U0123' });
    expect(inNewClone.text).toContain('to let the bot open pull requests');
    expect(storedTokens()).toEqual(first);
    world.kubernetes.remove('Secret', 'keys', 'chatelaine-tokens');
    expect((await run()).code).toBe(0);
    expect(storedTokens()).toHaveProperty('git-token');
  });

  test('a Git token that other values may refer to isn’t replaced', async () => {
    const { laptop, run } = await withoutSops();
    await run({ gitToken: undefined });
    const { apiVersion, kind, metadata, data } = world.kubernetes.object(
      'Secret',
      'keys',
      'chatelaine-tokens',
    );
    const { namespace, name } = metadata;
    world.kubernetes.put({
      apiVersion,
      kind,
      metadata: { namespace, name },
      data: { ...data, 'git-token': btoa('mine') },
    });
    const valuesFrom = '  valuesFrom: [{ kind: ConfigMap, name: more }]\n$&';
    await laptop.write(release, (await laptop.files()).get(release).replace('  values:\n', valuesFrom));
    expect(await run()).toMatchObject({
      code: 0,
      text: expect.stringContaining('Kept the existing git-token'),
    });
    expect(storedTokens()['git-token']).toBe('mine');
  });

  test.each([
    ['--yes alone', { createSecret: undefined, administrators: 'U0123' }, 'provide the tokens'],
    ['declining the files', { write: false }, 'Nothing was written.'],
  ])('%s leaves the cluster unchanged, and exits with 1', async (_what, answers, line) => {
    const { run } = await withoutSops();
    expect(await run(answers)).toMatchObject({ code: 1, text: expect.stringContaining(line) });
    expect(storedTokens()).toBeUndefined();
  });

  test.each([
    ['the Secret', { createSecret: false, administrators: people.admin }, {}],
    ['the Secret and the admins', { createSecret: false, administrators: '' }, {}],
    ['the Git token', { gitToken: undefined }, {}],
    ['the alerts channel', { alerts: '' }, {}],
    [
      'the Git token of a team',
      { gitToken: undefined },
      { administrators: 'ada, robin', gitAccounts: 'ada, robin' },
    ],
  ])('leaving %s to a second run gives the same result as one run', async (_what, postponed, own) => {
    const resultOf = async (runs: readonly object[]) => {
      const { laptop, run } = await withoutSops();
      let code: number | undefined;
      for (const answers of runs) ({ code } = await run({ alerts: 'C0PLATFORM', ...own, ...answers }));
      const tokens = storedTokens() ?? {};
      world.kubernetes.remove('Secret', 'keys', 'chatelaine-tokens');
      return {
        code,
        release: (await laptop.files()).get(release),
        keys: Object.keys(tokens).toSorted(),
        git: tokens['git-token'],
      };
    };
    expect(await resultOf([postponed, {}])).toEqual({ ...(await resultOf([{}])), code: 0 });
  });

  test('an installation in which nobody could approve is incomplete', async () => {
    const { run } = await withoutSops();
    expect(await run({ administrators: 'ada, robin' })).toMatchObject({
      code: 1,
      text: expect.stringContaining('no one can approve pull requests'),
    });
  });

  test('a Secret that appears while the user answers isn’t overwritten', async () => {
    const { laptop } = await withoutSops();
    const metadata = { namespace: 'keys', name: 'chatelaine-tokens' };
    world.kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'keys' } });
    let questions = 0;
    const { code, text } = await laptop.init({
      'Which namespace': 'keys',
      'bot token': app.botToken,
      'app-level token': app.appToken,
      'the admins': 'ada',
      'Where should': 'somebody',
      // The replies are read once for each question, and the third one comes after the dry run.
      get 'Write these files'() {
        questions += 1;
        if (questions === 3)
          world.kubernetes.put({ apiVersion: 'v1', kind: 'Secret', metadata, data: { own: btoa('kept') } });
        return 'yes';
      },
    });
    expect(text).toContain(
      'someone else created or changed the Secret in the meantime, so init didn’t overwrite it',
    );
    expect([code, storedTokens()]).toEqual([1, { own: 'kept' }]);
  });

  test('a kubeconfig that can’t create the Secret is noticed before any token is asked for', async () => {
    const { laptop } = await withoutSops();
    const { kubernetes } = world;
    await writeFile(laptop.kubeconfig, kubernetes.kubeconfig(kubernetes.issueToken('default', 'default')));
    const { code, text, asked } = await laptop.init({ 'Where should': 'somebody' });
    expect(text).toContain('can’t be created in the cluster either: this kubeconfig doesn’t have permission');
    expect([code, asked.filter((question) => question.includes('token'))]).toEqual([1, []]);
  });
});

test.each([
  ['External Secrets is too old', () => Object.assign(world.kubernetes.faults, { oldExternalSecrets: true })],
  [
    'Vault Secrets Operator is not supported',
    () => world.kubernetes.faults.missingGroups.add('external-secrets.io'),
  ],
])('%s: the bot is installed for seal alerts only', async (reason, breakCluster) => {
  const { laptop, run } = await withoutSops();
  breakCluster();
  const { code, text } = await run();
  expect(text).toContain(`✗ ${reason}`);
  expect(text).toContain('the bot only reports Vault’s status and sends seal alerts');
  expect([code, (await laptop.files()).has(release)]).toEqual([1, true]);
});

test('if no directory for new secrets can be inferred, the user is asked to set one', async () => {
  const { run } = await withoutSops();
  expect((await run()).text).not.toContain('set gitops.paths');
  world.kubernetes.remove('Secret', 'keys', 'chatelaine-tokens');
  world.kubernetes.faults.missingGroups.add('kustomize.toolkit.fluxcd.io');
  expect((await (await withoutSops()).run()).text).toContain('Optional: set gitops.paths');
});

test('a chart from Git is pinned to a commit, never to a branch', async () => {
  const chart = { chart: 'https://git.example.org/me/chatelaine', image: 'registry.example.org/c:1' };
  const unpinned = await (await withoutSops()).run({ ...chart, chartRevision: '' });
  expect(unpinned).toMatchObject({ code: 1, text: expect.stringContaining('Pin the chart') });
  world.kubernetes.remove('Secret', 'keys', 'chatelaine-tokens');
  const { laptop, run } = await withoutSops();
  expect((await run({ ...chart, chartRevision: 'main' })).text).toContain('enter a full commit SHA');
  const commit = 'abc1'.repeat(10);
  expect((await run({ ...chart, image: `registry.example.org/c:${commit}` })).code).toBe(0);
  expect((await laptop.files()).get(release.replace('helmrelease', 'gitrepository'))).toContain(
    `commit: ${commit}`,
  );
});

test('the SecretStores of one mount are one choice, even if they log in with AppRole', async () => {
  const vault = { server: 'https://vault.example.org', path: 'team', version: 'v2', auth: { appRole: {} } };
  for (const [namespace = '', name = ''] of [
    ['home', 'own'],
    ['media', 'team'],
    ['network', 'team'],
  ]) {
    const metadata = { namespace, name };
    world.kubernetes.put({
      apiVersion: 'external-secrets.io/v1',
      kind: 'SecretStore',
      metadata,
      spec: { provider: { vault } },
    });
    onTestFinished(() => world.kubernetes.remove('SecretStore', namespace, name));
  }
  const { laptop, run } = await withoutSops();
  expect((await laptop.init({ 'secret store': 'Ctrl-D' })).text).toMatch(
    /paths; media\/team: \S+ 0 paths\. Each/,
  );
  const { code, text } = await run({ store: 'network/team' });
  expect(text).toContain('a SecretStore for this mount in 3 namespaces');
  expect(text).toContain('that store doesn’t use Kubernetes auth');
  expect(code).toBe(0);
  expect((await laptop.files()).get(release)).toMatch(/store:\n +kind: SecretStore\n +name: team/);
});
