import { describe, expect, test } from 'vitest';
import { namesRenamedIn } from '../../../../src/adapters/external-secrets/template/renames.ts';
import { findCopies } from '../../../../src/changes/checks/same-login.ts';
import { KeyName } from '../../../../src/core/names/names.ts';
import { answerForNewKey, answersIn } from '../../../../src/keys/answer/read.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { FakeWorker, rejectNewValues } from '../../../support/fake-worker.ts';
import { admin, canary, openHarness, shell } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const app = 'home/shelf';

function open(key: string, location?: string, options = {}) {
  const harness = openHarness(options);
  harness.vault.put(app, { [key]: canary }, location ? { 'chatelaine-locations': `${key}=${location}` } : {});
  harness.cluster.add(externalSecret(app, [`${app}#${key}`]));
  harness.cluster.run(workload(app));
  const isWritten = () => harness.vault.writes.includes(`patch ${app} ${key}`);
  return { harness, isWritten, rotate: `secret rotate ${app} ${key}` };
}

describe.each([
  ['LLDAP_KEY_SEED', 'protects stored data'],
  ['GITHUB_TOKEN', 'a value from GitHub'],
  ['AUTHENTIK_BOOTSTRAP_PASSWORD', 'only at its first start'],
])('%s, declared as vault-only', (key, warning) => {
  test('is rotated in Slack only after a question', async () => {
    const { harness, rotate, isWritten } = open(key, 'vault-only');
    const { card: question } = await harness.dispatcher.run({
      ...harness.read(rotate),
      actor: admin,
      replyTo: { surface: 'slack' },
      deliveryId: rotate,
      signal: new AbortController().signal,
    });
    expect(wordsOf(question)).toContain(warning);
    expect(isWritten()).toBe(false);
    await harness.ask(question.actions!.at(-1)!.command);
    expect(isWritten()).toBe(true);
  });

  test('is rotated by a script that answers the question, with a warning', async () => {
    const { harness, rotate } = open(key);
    expect((await harness.ask(`secret policy ${app} ${key} --location vault-only`, shell)).state).toBe(
      'success',
    );
    const card = await harness.runAnyway(rotate, shell);
    expect(card.state).toBe('success');
    expect(wordsOf(card)).toContain(warning);
  });

  test('has no warning once a person has confirmed it', async () => {
    const { harness, rotate } = open(key, 'vault-only');
    await harness.ask(`secret policy ${app} ${key} --location vault-only --confirm`);
    expect(wordsOf(await harness.ask(rotate))).not.toContain(warning);
  });
});

test.each([`secret rotate home/sh* --confirm`, `secret leaked ${app} --confirm`])(
  '%s skips a key that protects data, and says so',
  async (line) => {
    const { harness, isWritten } = open('LLDAP_KEY_SEED', 'vault-only');
    expect(wordsOf(await harness.ask(line))).toContain('looks like an encryption key');
    expect(isWritten()).toBe(false);
  },
);

test('the bot asks about a key that Grafana’s pod gets as ADMIN_PASSWORD', async () => {
  const { harness, rotate } = open('login', 'vault-only');
  const knownVariables = [{ name: 'ADMIN_PASSWORD', key: 'login' }];
  harness.cluster.run(workload('home/grafana', { images: ['grafana/grafana:12'], knownVariables }), 'shelf');
  const card = await harness.runAnyway(rotate, shell);
  expect(card.state).toBe('success');
  expect(wordsOf(card)).toContain('Grafana reads login only at its first start');
});

const steps = /1\. Get a new value from GitHub.*2\. .*Keep the old value/s;

test.each([
  ['GITHUB_TOKEN', 'external', 'failure'],
  ['GITHUB_TOKEN', undefined, 'warning'],
  ['GITHUB_APP_PRIVATE_KEY', 'vault-only', 'warning'],
])('rotating %s with the location %s is refused with the steps', async (key, location, state) => {
  const { harness, rotate, isWritten } = open(key, location);
  const card = await harness.ask(rotate);
  expect(card.state).toBe(state);
  expect(wordsOf(card)).toMatch(steps);
  expect(card.links).toEqual([{ label: 'Open github.com', url: 'https://github.com/settings/apps' }]);
  expect(card.actions?.[0]?.command.line).toBe(`secret set ${app} ${key}`);
  expect(isWritten()).toBe(false);
});

test('the button of an expired token leads to the steps, with the stored link instead of the table’s', async () => {
  const { harness } = open('GITHUB_TOKEN', 'external', { page: true });
  await harness.ask(
    `secret policy ${app} GITHUB_TOKEN --expires 1d --renew-url https://git.example.org/tokens`,
  );
  const { actions = [] } = await harness.ask(`secret todo ${app}`);
  const card = await harness.ask(actions[0]!.command);
  expect(wordsOf(card)).toMatch(steps);
  expect(card.links?.map(({ label }) => label)).toEqual(['Open the one-time page', 'Open git.example.org']);
});

test('a self-hosted app’s token gets the name of its page, and no link', async () => {
  const { harness, rotate } = open('HASS_TOKEN', 'external');
  const card = await harness.ask(rotate);
  expect(wordsOf(card)).toContain('Home Assistant (your profile → Security');
  expect(card.links).toBeUndefined();
});

test.each([
  [true, 'queue-password in shelf'],
  [false, 'a key that you can’t see'],
])('a change names the other key of its login, if the requester may see it: %s', (maySee, expected) => {
  const login = { type: 'redis', url: 'redis://redis.cache.svc:6379' };
  const checks = [
    { ...login, path: 'cache', key: 'password' },
    { ...login, path: 'shelf', key: 'queue-password' },
    { ...login, path: 'other', key: 'password', user: 'other' },
  ];
  const context = {
    worker: { logins: { checks } },
    secretSync: { readersOf: () => [{ namespace: 'shelf' }] },
    permissions: { allows: () => maySee },
  };
  expect(findCopies(context, 'cache', ['password'])).toEqual([expected]);
});

test.each([
  ['config.yaml', 'secret: {{ .SESSION_SECRET }}', 'own'],
  ['config.yaml', '{{ .SESSION_SECRET }}\n', 'file'],
  ['PRIVATE_KEY', 'BEGIN {{ .SESSION_SECRET }} END', 'private-key'],
  ['APP_KEY', 'base64:{{ .SESSION_SECRET }}', 'data'],
])('the template %s: %j gives its value the kind %s', (name, text, kind) => {
  const renamedInTemplate = namesRenamedIn({ data: { [name]: text }, templateFrom: [] });
  const readers = [externalSecret(app, [app], { renamedInTemplate })];
  const [answer] = answersIn(
    { readers, workloads: { workloadsUsing: () => [] }, issuers: [], loginChecks: [] },
    { target: app, path: app, metadata: { custom: {}, versions: [] }, tree: new Map() },
    ['SESSION_SECRET'],
  );
  expect(answer?.appearance.kind).toBe(kind);
});

test.each(['gitea', 'forgejo'])('the LFS secret of %s is 32 bytes in URL-safe base64', (name) => {
  const key = KeyName.parse(`${name.toUpperCase()}__server__LFS_JWT_SECRET`);
  expect(answerForNewKey(`home/${name}`, key).format).toMatchObject({ kind: 'base64url', length: 43 });
});

function openWithKeys(name: string, keys: readonly string[]) {
  const harness = openHarness();
  harness.vault.put(name, Object.fromEntries(keys.map((key) => [key, canary])), {});
  harness.cluster.add(externalSecret(name, [name]));
  harness.cluster.run(workload(name));
  return harness;
}

test.each([
  ['privateKey', 'appId', 'external'],
  ['private-key', 'applicationID', 'external'],
  ['privateKey', 'host', 'encryption-key'],
  ['backupPrivateKey', 'backupAppId', 'encryption-key'],
])('the first answer for %s beside %s at a GitHub path is %s', async (key, other, location) => {
  const card = await openWithKeys('home/github-sync', [key, other]).ask(
    `secret rotate home/github-sync ${key}`,
  );
  expect(card.actions?.[0]?.command.args['location']).toBe(location);
});

test('the question before a first rotation says that clients need the new key', async () => {
  const card = await openWithKeys('home/sonarr', ['SONARR__AUTH__APIKEY']).ask('secret rotate home/sonarr');
  expect(card.title).toContain('Before rotating');
  expect(wordsOf(card)).toContain('in their own settings will need the new one');
});

test.each([
  ['a verified rotation', 'rotate home/radarr', 'works', true],
  ['a failed rotation', 'rotate home/radarr --no-rollback', 'crashes', false],
  ['an undone rotation', 'rotate home/radarr', 'crashes', false],
  ['a leak that leaves other work', 'leaked home --confirm', 'works', true],
  ['a leak whose app crashes', 'leaked home/radarr --confirm', 'crashes', false],
])('whether the result of %s says to copy the new key', async (_what, line, app, isAdvised) => {
  const harness = openHarness({ worker: new FakeWorker() });
  const key = 'RADARR__AUTH__APIKEY';
  harness.vault.put(
    'home/radarr',
    { [key]: canary },
    { 'chatelaine-locations': `${key}=vault-only`, 'chatelaine-proven': 'v7' },
  );
  harness.cluster.add(externalSecret('home/radarr', ['home/radarr']));
  harness.cluster.run(workload('home/radarr'));
  if (app === 'crashes') rejectNewValues(harness, 'home/radarr', key);
  const first = await harness.ask(`secret ${line}`);
  const card = harness.messages.length > 0 ? first : await harness.ask(first.actions.at(-1).command);
  expect(harness.messages).toHaveLength(1);
  expect(/Copy it from Vault|need the new one/.test(wordsOf(card)), wordsOf(card)).toBe(isAdvised);
});

test('a question about many keys has the caution of the last one too', async () => {
  const keys = 'ABCDE'
    .split('')
    .map((each) => `${each}_DB_PASSWORD`)
    .concat('DATABASE_URL');
  const card = await openWithKeys(app, keys).ask(`secret rotate ${app} ${keys.join(' ')}`);
  expect(wordsOf(card)).toContain('DATABASE_URL looks like a file');
});

test('a rotation without a key offers every key', async () => {
  const keys = 'ABCDEFGH'.split('').map((each) => `KEY_${each}`);
  const card = await openWithKeys(app, keys).ask(`secret rotate ${app}`);
  expect(wordsOf(card)).toContain(keys.join(', '));
  expect(card.actions.map(({ label }) => label)).toEqual(keys);
});

test('a rotation without a key offers the form if there are too many for buttons', async () => {
  const keys = 'ABCDEFGHIJK'.split('').map((each) => `KEY_${each}`);
  const card = await openWithKeys(app, keys).ask(`secret rotate ${app}`);
  expect(card.actions).toMatchObject([{ opensForm: true, command: { args: { target: app } } }]);
});
