import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { answers, deploy, open, readSteps } from './shop.ts';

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

test('entries are only counted if none of them can be enabled', async () => {
  const { laptop, env } = await open();
  await laptop.answer({ ...answers, worker: true }, { env });
  const { text } = await laptop.answer({ worker: true }, { env });
  expect(text).toMatch(/Left out \d+ \w+ and \d+ \w+, which only a person can enable. See docs\/init.md/);
  expect(text).not.toContain('The check for');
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
    'Apply the': 'yes',
  };
  const first = await laptop.init(replies, { ...inTerminal, tick: /Change.*shop\/web/ });
  expect(first.asked).toContainEqual(
    expect.stringMatching(/^Install the worker.* test \d+ keys with a login/),
  );
  expect(first.text).toMatch(
    /\[ \] Change.*shop\/web\n +at postgresql:\/\/db\.example\.org:5432.*, as web, ▲ without TLS/,
  );
  expect(first.text).not.toContain('kubectl create secret');
  const [issuer] = (await worker()).issuers;
  expect(issuer).toMatchObject({
    options: { currentPassword: 'required' },
    entries: [{ path: 'shop/web', key: 'password', user: 'web' }],
  });
  expect(await checked()).toContain('shop/web');
  expect(await checked()).not.toContain('shop/bot');
  expect(first.text).toContain(`✓ role chatelaine-restore-${issuer.name}`);
  expect(await readSteps(first.text)).toContain(
    `kubectl create secret generic -n chatelaine-worker ${issuer.secretName}`,
  );

  const edited = (await release())
    .replace('      checks:\n', '      checks:\n        # Reviewed.\n')
    .replace(/^ +currentPassword.*\n/m, '');
  await laptop.write(path, edited);
  world.kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'chatelaine-worker' } });
  const metadata = { namespace: 'chatelaine-worker', name: issuer.secretName };
  world.kubernetes.put({ apiVersion: 'v1', kind: 'Secret', metadata });
  const second = await laptop.init({ 'User at': 'cart' }, { ...inTerminal, tick: /shop\/cart/ });
  expect((await worker()).issuers).toMatchObject([
    { options: { currentPassword: 'required' }, entries: [{ user: 'web' }, { user: 'cart' }] },
  ]);
  expect(second.text).not.toMatch(/^ +- +[^ #]/m);
  expect(await readSteps(second.text)).not.toContain('CREATE ROLE');
  expect(await readSteps(first.text)).toContain('CREATE ROLE');
  expect(await release()).not.toMatch(/#.*shop\/cart/);
  expect(await readSteps(second.text)).toContain(`rolname IN ('\\''cart'\\'')`);
  expect(await release()).toContain('# Reviewed.');
  expect(first.text + second.text + (await readSteps(first.text))).not.toContain(
    'a-value-that-init-never-sees',
  );

  await laptop.write(path, (await release()).replace(issuer.secretName, 'another-admin'));
  expect((await laptop.answer({}, { env })).text).toContain('kubectl create secret generic');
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
      { [domain]: 'example.org', 'Install the worker': 'yes' },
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

  const annotate = (value) => (text) =>
    text.replace('  values:\n', () => `  values:\n    podAnnotations:\n      site: ${value}\n`);

  test('--yes only leaves out the new entries that may contain a value', async () => {
    const { world, laptop, release, checked, env } = await openWith(annotate(domain));
    await deploy(world, 'queue', 'queue:1', 'REDIS_PASSWORD', {
      REDIS_HOST: 'cache.shop.svc',
      REDIS_PORT: '6379',
    });
    const { text } = await laptop.answer(
      { worker: true, gitToken: { env: 'GIT' } },
      { env: { ...env, GIT: world.gitHost.botToken } },
    );
    expect(text).toContain('Skipped the check for password in shop/web');
    expect(await checked()).toEqual(['shop/queue']);
    expect(parse(await release()).spec.values.config.git).toMatchObject({ base: 'main' });
  });

  test.each([
    ['shop', { path: 'shop/web', user: 'web' }],
    ['web', { path: 'shop/web', user: variable('NAME') }],
  ])('init vault --yes reads what init wrote for the value %s', async (value, check) => {
    const { laptop, worker, env } = await openWith(annotate(variable('NAME')));
    await laptop.init(
      { [variable('NAME')]: value, 'Install the worker': 'yes' },
      { env, isTerminal: true, tick: /Change.*shop\/web/ },
    );
    expect((await worker()).checks).toContainEqual(expect.objectContaining(check));
    const { text } = await laptop.init({}, { env, words: ['vault', '--yes'] });
    expect(text).toContain('kv/data/shop/web');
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

test('an incomplete entry is a comment, which is offered again until the user makes it their own', async () => {
  const { laptop, path, release, env } = await open();
  const run = async () => (await laptop.answer({ ...answers, worker: true }, { env })).text;
  await run();
  const written = await release();
  const [line = '', item = ''] = /# (- .*shop\/cart.*incomplete-check)/.exec(written) ?? [];
  expect(parse(item)).toMatchObject([{ url: 'postgresql://db.example.org:5432/cart', user: 'FILL_IN' }]);
  expect(await run()).toContain('Left out 9 checks and 5 issuers');
  expect(await release()).toBe(written);
  for (const own of [line.replace(/ +# init.*/, ''), line.replace('FILL_IN', 'cart'), `# ${line}`]) {
    await laptop.write(path, written.replace(line, own));
    expect(await run()).toContain('Skipping 1 key');
    expect(await release()).toContain(own);
  }
});

test('a tick doesn’t confirm a privileged user that is typed afterwards', async () => {
  const { laptop, worker, checked, env } = await open();
  await laptop.answer(answers, { env });
  const replies = { 'Install the worker': 'yes', 'User at': 'postgres' };
  const { asked } = await laptop.init(replies, { env, isTerminal: true, tick: /shop\/cart/ });
  expect(asked).toContainEqual(expect.stringMatching(/^Let the worker use .* as postgres/));
  expect(await checked()).toEqual(['shop/web']);
  expect((await worker()).issuers).toBeUndefined();
});
