import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { app } from '../../../playground/slack/seed.ts';
import { startWorld, type World } from '../../../playground/world.ts';
import { openLaptop } from '../run-init.ts';

/** Deploys a workload whose variable `secret` is the key `password` of the path that has the workload's name. */
async function deploy({ kubernetes, vault }: World, name: string, image: string, secret: string, env = {}) {
  const metadata = { namespace: 'shop', name };
  vault.write(`shop/${name}`, { password: 'a-value-that-init-never-sees' }, 'admin');
  kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata,
    spec: {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      data: [{ secretKey: 'password', remoteRef: { key: `shop/${name}`, property: 'password' } }],
    },
  });
  await expect.poll(() => kubernetes.object('Secret', 'shop', name)).toBeDefined();
  const variables = [
    { name: secret, valueFrom: { secretKeyRef: { name, key: 'password' } } },
    ...Object.entries(env).map(([variable, value]) => ({ name: variable, value })),
  ];
  const template = {
    metadata: { labels: { name } },
    spec: { containers: [{ name, image, env: variables }] },
  };
  const spec = { selector: { matchLabels: { name } }, template };
  kubernetes.put({ apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec });
}

const database = { DB_HOST: 'db.example.org', DB_PORT: '5432', DB_TYPE: 'postgres', PGSSLMODE: 'disable' };

async function open() {
  const world = await startWorld({ rateLimits: false });
  const laptop = await openLaptop(world);
  onTestFinished(async () => void (await Promise.all([world.close(), laptop.remove()])));
  world.kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } });
  await deploy(world, 'web', 'web:1', 'DB_PASSWORD', { ...database, DB_NAME: 'web', DB_USER: 'web' });
  await deploy(world, 'cart', 'cart:1', 'DB_PASSWORD', { ...database, DB_NAME: 'cart' });
  await deploy(world, 'bot', 'bot:1', 'GITHUB_TOKEN');
  const path = 'kubernetes/apps/chatelaine/chatelaine/app/helmrelease.yaml';
  const release = async () => (await laptop.files()).get(path) ?? '';
  const worker = async () => parse(await release()).spec.values.worker;
  const checked = async () =>
    ((await worker()).checks ?? []).map((check) => check.path).filter((each) => each.startsWith('shop/'));
  const env = {
    BOT: app.botToken,
    APP: app.appToken,
    VAULT_ADDR: world.vault.url,
    VAULT_TOKEN: world.vault.rootToken,
  };
  return { world, laptop, path, release, worker, checked, env };
}

const answers = { botToken: { env: 'BOT' }, appToken: { env: 'APP' }, administrators: 'ada', chart: 'acme' };

test('--yes enables nothing unless asked, and never adds an issuer, a vendor or a guess', async () => {
  const { laptop, worker, checked, env } = await open();
  await laptop.answer(answers, { env });
  await laptop.answer({}, { env });
  expect(await worker()).toBeUndefined();
  const { text } = await laptop.answer({ worker: true }, { env });
  expect(await checked()).toEqual(['shop/web']);
  expect((await worker()).issuers).toBeUndefined();
  expect(text).toContain('The issuer for password in kv/shop/web: not confirmed');
  expect(text).toContain('The check for password in kv/shop/bot: not confirmed');
  expect(text).toContain('The check for password in kv/shop/cart: unknown user');
});

test('replies from a pipe confirm nothing', async () => {
  const { laptop, worker, env } = await open();
  const replies = { 'the admins': 'U0ADA', 'Where should Flux': 'acme', 'the worker': 'yes' };
  const { asked } = await laptop.init(replies, { env });
  expect(asked.filter((each) => each.includes('the worker'))).toHaveLength(1);
  expect((await worker()).issuers).toBeUndefined();
});

test('a person completes and confirms entries, and a later run adds only what is new', async () => {
  const { world, laptop, path, release, worker, checked, env } = await open();
  await laptop.answer(answers, { env });
  const inTerminal = { env, isTerminal: true };
  const replies = {
    'Install the worker': 'yes',
    'change password in kv/shop/web': 'yes',
    'Apply the': 'yes',
  };
  const first = await laptop.init({ ...replies, 'User at': '-' }, inTerminal);
  expect(first.asked).toContainEqual(
    expect.stringMatching(/^Install the worker.* test \d+ keys with a login/),
  );
  expect(first.text).toMatch(/shop\/web at postgresql:\/\/db\.example\.org:5432.*credential of web\?/);
  expect(first.text).toContain('▲ The connection doesn’t use TLS.');
  const [issuer] = (await worker()).issuers;
  expect(issuer).toMatchObject({
    options: { currentPassword: 'required' },
    entries: [{ path: 'shop/web', key: 'password', user: 'web' }],
  });
  expect(await checked()).toContain('shop/web');
  expect(await checked()).not.toContain('shop/bot');
  expect(first.text).toContain(`✓ role chatelaine-restore-${issuer.name}`);
  expect(first.text).toContain(`kubectl create secret generic -n chatelaine-worker ${issuer.secretName}`);

  const edited = (await release())
    .replace('      checks:\n', '      checks:\n        # Reviewed.\n')
    .replace(/ +currentPassword.*\n/, '');
  await laptop.write(path, edited);
  world.kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'chatelaine-worker' } });
  const metadata = { namespace: 'chatelaine-worker', name: issuer.secretName };
  world.kubernetes.put({ apiVersion: 'v1', kind: 'Secret', metadata });
  const second = await laptop.init(
    { 'User at': 'cart', 'change password in kv/shop/cart': 'yes' },
    inTerminal,
  );
  expect((await worker()).issuers).toMatchObject([
    { options: { currentPassword: 'required' }, entries: [{ user: 'web' }, { user: 'cart' }] },
  ]);
  expect(second.text).not.toMatch(/^ +- |CREATE ROLE/m);
  expect(second.text).toContain(`rolname IN ('\\''cart'\\'')`);
  expect(await release()).toContain('# Reviewed.');
  expect(first.text + second.text).not.toContain('a-value-that-init-never-sees');
});

test.each([
  ['a worker that was turned off', '  values:\n    worker: { enabled: false, checks: [{ type: half }] }\n'],
  ['lists that may be elsewhere', '  valuesFrom: [{ kind: ConfigMap, name: more }]\n  values:\n'],
])('the answers file doesn’t override %s', async (_what, values) => {
  const { laptop, path, release, env } = await open();
  await laptop.answer(answers, { env });
  const edited = (await release()).replace('  values:\n', values);
  await laptop.write(path, edited);
  expect((await laptop.answer({ worker: true }, { env })).text).toContain('All files are up to date');
});

describe('Flux variables', () => {
  const variable = (name) => `\${${name}}`;
  const domain = variable('SECRET_DOMAIN');

  async function openWith(edit) {
    const opened = await open();
    const { world, laptop, path, release, env } = opened;
    const { apiVersion, kind, spec } = structuredClone(
      world.kubernetes.object('ClusterSecretStore', undefined, 'vault'),
    );
    spec.provider.vault.server = 'https://vault.example.org';
    world.kubernetes.put({ apiVersion, kind, metadata: { name: 'vault' }, spec });
    await laptop.answer({ ...answers, alerts: 'C0PLATFORM' }, { env });
    const edited = edit(await release());
    expect(edited).toMatch(/\$\{/);
    await laptop.write(path, edited);
    return { ...opened, edited };
  }

  test('a person enters the value, which stays out of Git', async () => {
    const { laptop, release, worker, env } = await openWith((text) =>
      text.replaceAll('https://vault.example.org', `"https://vault.${domain}"`),
    );
    const { code, text } = await laptop.init(
      { [domain]: 'example.org', 'Install the worker': 'yes', 'Set up the': 'no' },
      { env, isTerminal: true },
    );
    expect(code, text).toBe(0);
    expect((await worker()).checks).toContainEqual(
      expect.objectContaining({ url: `postgresql://db.${domain}:5432/web` }),
    );
    expect(await release()).not.toContain('example.org');
  });

  test.each([
    ['part of Vault’s address', 'example.org', domain, 'Didn’t look for login checks'],
    [
      'Vault’s address',
      'https://vault.example.org',
      variable('VAULT:=http://vault'),
      'Skipped looking for login checks',
    ],
    [
      'Vault’s role',
      '      vault:\n',
      `      vault:\n        auth:\n          kubernetes:\n            role: ${variable('ROLE')}\n`,
      'and setting up Vault',
    ],
    [
      'the worker’s list',
      '  values:\n',
      `  values:\n    worker:\n      checks: ${variable('CHECKS')}\n`,
      'Skipped looking for login checks',
    ],
  ])('--yes says what it skips without %s', async (_, from, to, said) => {
    const { laptop, release, edited, env } = await openWith((text) => text.replace(from, () => to));
    const { code, text } = await laptop.answer({ worker: true }, { env });
    expect(code, text).toBe(0);
    expect(text).toContain(said);
    expect(text).not.toContain('won’t manage');
    expect((await release()).slice(0, edited.length)).toBe(edited);
  });

  test('--yes leaves out new entries that may contain a value', async () => {
    const { world, laptop, release, checked, env } = await openWith((text) =>
      text.replace('  values:\n', () => `  values:\n    podAnnotations:\n      site: ${domain}\n`),
    );
    const { code, text } = await laptop.answer(
      { worker: true, gitToken: { env: 'GIT' } },
      { env: { ...env, GIT: world.gitHost.botToken } },
    );
    expect(code, text).toBe(0);
    expect(text).toContain('Skipped the check for password in shop/web');
    expect(text).toContain('Skipped the git section');
    expect(await checked()).toEqual([]);
    expect(parse(await release()).spec.values.config.git).toBeUndefined();
  });

  test('variables for Slack IDs don’t hold up the checks', async () => {
    const { laptop, release, checked, env } = await openWith((text) =>
      text
        .replace('C0PLATFORM', variable('CHANNEL'))
        .replace(/\[U0\w+\]|U0\w+/, (id) => id.replace(/U0\w+/, `"${variable('ADMIN')}"`)),
    );
    const { code, text } = await laptop.answer({ worker: true }, { env });
    expect(code, text).toBe(0);
    expect(text).toContain('depend on them: groups, alerts');
    expect(await checked()).toEqual(['shop/web']);
    expect(await release()).toContain(`channel: ${variable('CHANNEL')}`);
  });

  test('init vault doesn’t create a role that is named after a variable', async () => {
    const auth = `      vault:\n        auth:\n          kubernetes:\n            role: ${variable('ROLE')}\n`;
    const { laptop, env } = await openWith((text) => text.replace('      vault:\n', () => auth));
    expect((await laptop.init({}, { env, words: ['vault', '--yes'] })).text).toContain(
      `depend on ${variable('ROLE')}`,
    );
    const { text } = await laptop.init(
      { [variable('ROLE')]: 'keeper' },
      { env, words: ['vault'], isTerminal: true },
    );
    expect(text).toContain('role keeper');
  });
});

test('an entry that is commented out stays out', async () => {
  const { laptop, path, release, checked, env } = await open();
  await laptop.answer(answers, { env });
  const comment = '  values:\n    # - path: shop/web\n    #   key: password\n';
  await laptop.write(path, (await release()).replace('  values:\n', comment));
  expect((await laptop.answer({ worker: true }, { env })).text).toContain('Skipping 1 key');
  expect(await checked()).toEqual([]);
});
