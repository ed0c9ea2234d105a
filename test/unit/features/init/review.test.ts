import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { app } from '../../../../playground/slack/seed.ts';
import { heightOf } from '../../../../src/features/init/screen.ts';
import { answers, database, deploy, open } from './worker/shop.ts';

const replies = {
  'Where should Flux': 'https://git.example.org/me/chatelaine',
  'Which Chatelaine image': `registry.example.org/chatelaine:${'a'.repeat(40)}`,
  'Slack bot token': app.botToken,
  'Slack app-level': app.appToken,
  'the admins': 'ada',
  'Apply the changes': 'yes',
};

test('a cluster with over 100 keys takes ten questions, and ends with one screen', async () => {
  const { world, laptop, worker, env } = await open();
  await rm(join(laptop.clone, '.sops.yaml'));
  await Promise.all(
    Array.from({ length: 50 }, (_, at) => {
      const login = { ...database, DB_NAME: `app${at}`, ...(at < 20 && { DB_USER: `app${at}` }) };
      return deploy(world, `app${at}`, 'app:1', 'DB_PASSWORD', login, { host: 'db' });
    }),
  );
  const { code, text, asked } = await laptop.init(
    { ...replies, 'Install the worker': 'yes' },
    { env, isTerminal: true, tick: /^host|^Change .*\/app1?\d,/ },
  );
  expect(code, text).toBe(0);
  expect(text).toMatch(/Found 1\d\d keys/);
  expect(asked).toHaveLength(10);
  expect(text).toContain('tag it with the full commit SHA');
  expect(asked).toContainEqual(expect.stringContaining('and create the Secret chatelaine/chatelaine-tokens'));
  expect([...new Set(text.match(/(?<=About )\d+|Last(?= question)/g))].join(' ')).toBe(
    '9 8 7 6 5 4 3 2 1 Last',
  );
  expect((await worker()).issuers[0].entries).toHaveLength(20);
  const last = text.slice(text.lastIndexOf('✓ Wrote')).trimEnd();
  expect(heightOf(last.split('\n'))).toBeLessThan(24);
  expect(last).toContain('✓ Recorded 50 keys as not secret.');
  expect(last).toMatch(/1\. Commit and push.*3\. .*1 admin login.*1 more step/s);
}, 60_000);

test.each([
  ['a person', {}, true, ['Apply']],
  ['a person with setUpVault', { setUpVault: true }, true, ['Apply']],
  ['a person with vaultWrite', { vaultWrite: true }, true, ['Set up']],
  ['a pipe', {}, false, ['Set up', 'Apply']],
])('the questions about Vault for %s', async (_, given, isTerminal, expected) => {
  const { laptop, env } = await open();
  await laptop.write('../one.yaml', JSON.stringify({ ...answers, ...given }));
  const { code, asked } = await laptop.init(replies, {
    env,
    isTerminal,
    words: ['--answers', '../one.yaml'],
  });
  expect(code).toBe(0);
  expect(asked.flatMap((each) => each.match(/^(?:Set up|Apply)(?=.*Vault)/) ?? [])).toEqual(expected);
});

test('a person who doesn’t set up Vault gets that as a next step', async () => {
  const { laptop, env } = await open();
  const { code, text } = await laptop.init(
    { ...replies, 'Apply the changes': '' },
    { env, isTerminal: true },
  );
  expect(code, text).toBe(0);
  expect(text).toContain('Nothing was changed in Vault');
  expect(text).toContain('Create the Vault policies and roles');
});

test('an unticked check is left out', async () => {
  const { laptop, worker, env } = await open();
  const { text } = await laptop.init(
    { ...replies, 'Install the worker': 'yes', Review: '-1' },
    { env, isTerminal: true },
  );
  const [, key, path] = /1 \[x\] Test (\S+) in kv\/(\S+)/.exec(text) ?? expect.fail(text);
  expect((await worker()).checks ?? []).not.toContainEqual(expect.objectContaining({ key, path }));
});

test('pull requests can be set up from the list', async () => {
  const { world, laptop, release, env } = await open();
  const token = { 'Access token': world.gitHost.botToken };
  await laptop.init({ ...replies, ...token }, { env, isTerminal: true, tick: /pull requests/ });
  expect(await release()).toContain(`repository: ${world.gitHost.repository}`);
});

test.each([
  ['y', '▲ Off: alerts and the worker.'],
  ['', '▲ Off: pull requests, alerts and the worker.'],
])('without other rows, pull requests are a question, which takes “%s”', async (reply, off) => {
  const { world, laptop, env } = await open();
  const { asked, text } = await laptop.init(
    { ...replies, 'pull requests now': reply, 'Access token': world.gitHost.botToken },
    { env: { ...env, VAULT_TOKEN: undefined }, isTerminal: true },
  );
  expect(asked).not.toContain('Review the list');
  expect(text).toContain(off);
});

describe('keys that aren’t secret', () => {
  async function openMail() {
    const opened = await open();
    const { world, env } = opened;
    await deploy(world, 'mail', 'mail:1', 'PASSWORD', {}, { host: 'mail', port: '25', username: 'shop' });
    const metadata = (method: string, body?: object) =>
      fetch(`${env.VAULT_ADDR}/v1/kv/metadata/shop/mail`, {
        method,
        headers: { 'x-vault-token': env.VAULT_TOKEN, 'content-type': 'application/merge-patch+json' },
        body: JSON.stringify(body),
      });
    const recorded = () => world.vault.custom('shop/mail')['chatelaine-locations'];
    return {
      ...opened,
      metadata,
      recorded,
      run: { env, isTerminal: true, tick: /^(?:host|port) in kv\/shop/ },
    };
  }

  test('only ticked keys are recorded, and a location from the meantime stays', async () => {
    const { laptop, metadata, recorded, run } = await openMail();
    const onQuestion = (question: string) =>
      question.startsWith('Write') &&
      metadata('PATCH', { custom_metadata: { 'chatelaine-locations': 'port=shared' } });
    const { text } = await laptop.init(replies, { ...run, onQuestion });
    expect(recorded()).toBe('port=shared,host=not-secret');
    expect(text).toContain('▲ Recorded 1 of 2 keys');
    expect((await laptop.init({}, run)).text.match(/\w+(?= in kv\/shop\/mail)/g)).toEqual(['username']);
  });

  test('a path that was deleted in the meantime isn’t created', async () => {
    const { laptop, metadata, run } = await openMail();
    const onQuestion = (question: string) => question.startsWith('Write') && metadata('DELETE');
    expect((await laptop.init(replies, { ...run, onQuestion })).text).toContain('▲ Recorded 0 of 2 keys');
    expect((await metadata('GET')).status).toBe(404);
  });

  test.each(['Write these', 'Apply the changes'])('no to “%s” records none', async (question) => {
    const { laptop, recorded, run } = await openMail();
    expect((await laptop.init({ ...replies, [question]: 'no' }, run)).text).toContain('[x] host');
    expect(recorded()).toBeUndefined();
  });

  test('no to the snapshot Job’s settings records none, and claims no roles', async () => {
    const { laptop, path, release, recorded, run } = await openMail();
    await laptop.init(replies, { ...run, tick: undefined });
    await laptop.write(
      path,
      (await release()).replace('  values:\n', '$&    snapshots: { enabled: true }\n'),
    );
    const { code, text } = await laptop.init({ 'Apply the changes': 'no' }, run);
    expect(code, text).toBe(0);
    expect(recorded()).toBeUndefined();
    expect(text).not.toContain('✓ Vault has the policies');
  });

  test('in a Vault that is already set up, a person is still asked', async () => {
    const { laptop, recorded, run } = await openMail();
    await laptop.init(replies, { ...run, tick: undefined });
    await laptop.init({ 'Record 2 keys': 'no' }, run);
    expect(recorded()).toBeUndefined();
    await laptop.init({}, run);
    expect(recorded()).toBeDefined();
  });

  test('in a Vault that is already set up, vaultWrite still decides', async () => {
    const { laptop, recorded, run } = await openMail();
    await laptop.init(replies, { ...run, tick: undefined });
    for (const vaultWrite of [false, true]) {
      await laptop.write('../one.yaml', JSON.stringify({ vaultWrite }));
      expect((await laptop.init({}, { ...run, words: ['--answers', '../one.yaml'] })).code).toBe(0);
      expect(recorded() !== undefined).toBe(vaultWrite);
    }
  });

  test.each([[['--yes']], [[]]])(
    'a complete answers file with %j asks nothing, and records none',
    async (flags) => {
      const { laptop, recorded, run } = await openMail();
      const confirmed = {
        worker: false,
        pullRequests: false,
        write: true,
        setUpVault: true,
        vaultWrite: true,
      };
      await laptop.write('../all.yaml', JSON.stringify({ ...answers, alerts: '', ...confirmed }));
      const ran = await laptop.init({}, { ...run, words: ['--answers', '../all.yaml', ...flags] });
      expect(ran).toMatchObject({ code: 0, asked: [] });
      expect(recorded()).toBeUndefined();
    },
  );
});
