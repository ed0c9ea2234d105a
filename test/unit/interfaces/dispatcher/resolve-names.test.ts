/** Every command takes every name from the manifests. */

import { describe, expect, test } from 'vitest';
import { commands } from '../../../../commands/index.ts';
import { subjectOf } from '../../../../src/interfaces/dispatcher/arguments/namespace-flag.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { openGitHarness } from '../../../support/git-harness.ts';
import { admin, canary, grant, mediaPerson, openHarness, shownText } from '../../../support/harness.ts';

const manifest = `---
apiVersion: external-secrets.io/v1
kind: ExternalSecret
metadata:
  name: app-credentials
spec:
  refreshInterval: 1h
  secretStoreRef:
    kind: ClusterSecretStore
    name: vault
  target:
    name: app-env
  data:
    - secretKey: password
      remoteRef:
        key: kv/data/myapp
        property: password
`;

const folder = 'kubernetes/apps/media/app-credentials/app';

function withReferenceSecret() {
  const harness = openGitHarness();
  harness.vault.put('myapp', { password: canary }, { 'chatelaine-locations': 'password=vault-only' });
  harness.cluster.add(
    externalSecret('media/app-credentials', ['myapp#password'], { targetSecret: 'app-env' }),
  );
  harness.cluster.run(workload('media/shop'), 'app-env');
  harness.gitHost.put(`${folder}/externalsecret.yaml`, manifest);
  harness.gitHost.put(
    `${folder}/kustomization.yaml`,
    'resources:\n  - ./externalsecret.yaml\n  - ./helmrelease.yaml\n',
  );
  return harness;
}

const names = [
  'media/app-credentials',
  'app-credentials',
  'media/app-env',
  'app-env',
  'media/shop',
  'shop',
  'myapp',
  'data/myapp',
  'kv/myapp',
  'kv/data/myapp',
  'deployment/shop',
  'secret/app-env',
];

/** The rest of each command's line, and what it says once it has found the secret. */
const lines = {
  status: ['', /media\/app-credentials/],
  get: ['', /-mount=kv myapp/],
  uses: ['', /media\/shop/],
  history: ['', /v7/],
  list: ['', /media\/app-credentials/],
  todo: ['', /media\/app-credentials/],
  classify: ['', /password/],
  rotate: ['--dry-run', /kv\/myapp \(as v8\)/],
  set: ['password --dry-run', /kv\/myapp \(as v8\)/],
  sync: ['--dry-run', /media\/app-credentials/],
  undo: ['', /media\/app-credentials/],
  policy: ['--every 90d --dry-run', /kv\/myapp/],
  leaked: ['password', /password in media\/app-credentials/],
  revoked: ['password', /media\/app-credentials/],
  revoke: ['password', /media\/app-credentials/],
  dismiss: ['--kind expiring --reason done', /media\/app-credentials/],
  adopt: ['password --dry-run', /Namespace media has no CloudNativePG Cluster/],
  new: ['session-secret --dry-run', /app-credentials\/app\/externalsecret\.yaml/],
  remove: ['', /app-credentials\/app\/externalsecret\.yaml/],
  freeze: ['--reason moving', /1 secret/],
  thaw: ['', /allowed again/],
};

test('the table has every command that takes a name', () => {
  const taking = commands.filter((each) => subjectOf(each) !== undefined).map(({ name }) => name);
  expect(taking.toSorted()).toEqual(
    Object.keys(lines)
      .map((word) => `secret ${word}`)
      .toSorted(),
  );
});

/** For `new`, such a name is that of a new ExternalSecret. */
const isNewName = (word, name) =>
  word === 'new' && ['media/app-env', 'media/shop', 'deployment/shop', 'secret/app-env'].includes(name);

describe.each(Object.entries(lines))('%s', (word, [rest, expected]) => {
  test.each(names.filter((name) => !isNewName(word, name)))('%s', async (name) => {
    const harness = withReferenceSecret();
    if (word === 'thaw') await harness.ask(`secret freeze ${name} --reason moving`);
    if (word === 'todo') harness.vault.put('myapp', { password: canary });
    expect(shownText(await harness.ask(`secret ${word} ${name} ${rest}`))).toMatch(expected);
  });
});

function withWiki(options = {}) {
  const harness = openHarness(options);
  harness.vault.put(
    'wiki',
    { SESSION_SECRET: canary },
    { 'chatelaine-locations': 'SESSION_SECRET=vault-only' },
  );
  harness.vault.put('mail', { SMTP_PASSWORD: canary });
  harness.cluster.add(externalSecret('home/wiki', ['wiki', 'mail']));
  return harness;
}

describe('a word that is a path, and also a secret with a second path', () => {
  const omission = 'This leaves out kv/mail (in home/wiki)';

  test.each(['', '--confirm'])('means both in a leak that is reported with “%s”', async (flag) => {
    const harness = withWiki();
    const card = await harness.ask(`secret leaked wiki ${flag}`.trim());
    if (flag === '') await harness.ask(card.actions[0].command);
    expect(shownText(card)).not.toContain('leaves out');
    expect(shownText(await harness.ask('secret todo --kind leaked'))).toContain('SMTP_PASSWORD');
  });

  test.each([
    'rotate wiki,media/jellyfin',
    'policy wiki,media/jellyfin --every 90d',
    'freeze wiki --reason x',
  ])('%s says what it leaves out', async (line) =>
    expect(shownText(await withWiki().ask(`secret ${line}`))).toContain(omission),
  );

  test('is only a path if it has the mount', async () => {
    expect(shownText(await withWiki().ask('secret leaked kv/wiki'))).not.toContain('SMTP_PASSWORD');
  });

  test.each(['SMTP_PASSWORD', '--key SMTP_PASSWORD'])(
    'is the secret if only that has the key %s',
    async (key) => {
      expect(shownText(await withWiki().ask(`secret leaked wiki ${key}`))).toContain(
        'SMTP_PASSWORD in home/wiki',
      );
    },
  );
});

test.each(['rotate', 'set'])('%s offers the keys of every path', async (word) => {
  const { actions } = await withWiki().ask(`secret ${word} home/wiki`);
  expect(actions.map(({ command }) => command.line)).toEqual(
    ['SESSION_SECRET', 'SMTP_PASSWORD'].map((key) => `secret ${word} home/wiki ${key}`),
  );
});

test('a word with unrelated readings gets a choice', async () => {
  const harness = withWiki();
  harness.cluster.run(workload('media/mail'), 'jellyfin');
  const { actions } = await harness.ask('secret rotate mail');
  expect(actions.map(({ command }) => command.line)).toEqual([
    'secret rotate kv/mail',
    'secret rotate media/jellyfin',
  ]);
  expect(harness.vault.secrets.get('mail').versions).toHaveLength(7);
});

test('a choice keeps the other scopes', async () => {
  const harness = withWiki();
  harness.cluster.add(externalSecret('media/notes', ['media/jellyfin']));
  harness.cluster.add(externalSecret('home/notes', ['mail']));
  const { actions } = await harness.ask('secret leaked kv/wiki notes');
  expect(actions.map(({ command }) => command.line)).toEqual([
    'secret leaked kv/wiki home/notes',
    'secret leaked kv/wiki media/notes',
  ]);
});

test('a certificate keeps its name, although a workload has it too', async () => {
  const harness = withWiki();
  harness.cluster.run(workload('media/web'), 'jellyfin');
  expect(shownText(await harness.ask('secret status media/web'))).toContain('Certificate media/web');
});

test('a namespace that isn’t frozen doesn’t thaw a secret of that name', async () => {
  const harness = withWiki();
  harness.cluster.add(externalSecret('home/media', ['mail']));
  await harness.ask('secret freeze home/media --reason moving');
  expect((await harness.ask('secret thaw media')).title).toBe('Couldn’t find a freeze on media');
});

test('a removal under another name is only previewed', async () => {
  const harness = withReferenceSecret();
  const { actions } = await harness.ask('secret remove media/shop --confirm');
  expect(actions[0].command.line).toContain('secret remove media/app-credentials --confirm');
});

describe('a user with one namespace', () => {
  const open = () => {
    const harness = withWiki({
      grants: [grant(1, mediaPerson.id, ['read', 'rotate', 'freeze'], ['media'], ['media/**'])],
    });
    harness.cluster.run(workload('home/pages'), 'wiki');
    return harness;
  };

  test.each([
    ['pages', 'nowhere'],
    ['home/pages', 'home/nowhere'],
    ['kv/data/mail', 'kv/data/nowhere'],
  ])('can’t tell %s from %s, and isn’t told that a permission is missing', async (hidden, absent) => {
    const [one, other] = await Promise.all(
      [hidden, absent].map((name) => open().ask(`secret rotate ${name}`, mediaPerson)),
    );
    expect(one.lines).toEqual(other.lines);
    expect(shownText(one)).toContain('There is no secret with that name, or you don’t have access to it');
  });

  test.each(['rotate kv/data/media/jellyfin api-key --dry-run', 'freeze jellyfin --reason moving'])(
    'may %s',
    async (line) =>
      expect(shownText(await open().ask(`secret ${line}`, mediaPerson))).toContain('media/jellyfin'),
  );
});

test.each(['unseal-status', 'sealed', 'vault'])('/secret %s points to /vault status', async (word) => {
  expect(shownText(await openHarness().ask(`secret ${word}`, admin))).toContain(
    'Did you mean /vault status?',
  );
});

test('the words of one key are corrected once', async () => {
  const harness = openHarness();
  harness.vault.put('media/sonarr', { SONARR_API_KEY: canary, other: canary });
  harness.cluster.add(externalSecret('media/sonarr', ['media/sonarr']));
  const card = await harness.ask('secret rotate media/sonarr api key');
  expect(shownText(card)).toContain('Did you mean SONARR_API_KEY? ');
  expect(card.actions[0].label).toBe('Preview with SONARR_API_KEY');
});

describe('a leaked key of a word that is a path, and also a secret with a second path', () => {
  test('covers the second path if that has the key too', async () => {
    const harness = withWiki();
    harness.vault.put('mail', { SESSION_SECRET: canary });
    const preview = await harness.ask('secret leaked wiki SESSION_SECRET');
    expect(preview.actions[0].command.args.scopes).toEqual(['wiki', 'home/wiki']);
    expect(shownText(preview)).not.toContain('leaves out');
  });

  test('leaves nothing out otherwise', async () => {
    expect(shownText(await withWiki().ask('secret leaked wiki SESSION_SECRET'))).not.toContain('leaves out');
  });
});

describe('a repeated command doesn’t go on to a wider reading', () => {
  test('thaw', async () => {
    const harness = withWiki();
    await harness.ask('secret freeze home/wiki --reason moving');
    await harness.ask('secret freeze wiki --reason testing');
    await harness.ask('secret thaw wiki');
    const again = await harness.ask('secret thaw wiki');
    expect(again.title).toBe('Couldn’t find a freeze on wiki');
    expect(again.actions.map(({ label }) => label)).toEqual(['Thaw home/wiki']);
  });

  test('a confirmed withdrawal', async () => {
    const harness = withWiki();
    await harness.ask('secret leaked kv/mail --confirm');
    expect(shownText(await harness.ask('secret leaked wiki --withdraw --confirm'))).toMatch(
      /no leak that you may withdraw/i,
    );
    expect(shownText(await harness.ask('secret leaked wiki --withdraw'))).toContain('Withdraw the latest');
  });
});

describe('a form that was opened with a workload’s name', () => {
  const request = (word) => ({
    command: commands.find(({ name }) => name === `secret ${word}`),
    rawArgs: { target: 'shop' },
    actor: admin,
    call: { signal: new AbortController().signal, requestId: 'r1', actor: admin },
  });

  test('suggests the keys', async () => {
    const asked = { ...request('set'), field: 'properties', typed: '', limit: 10 };
    expect(await withReferenceSecret().dispatcher.choices(asked)).toEqual([
      { value: 'password', label: 'password' },
    ]);
  });

  test.each(['policy', 'classify'])('of %s has the secret’s content', async (word) => {
    const { dispatcher } = withReferenceSecret();
    const rawArgs = { target: 'media/app-credentials' };
    expect(await dispatcher.prepareForm(request(word))).toEqual(
      await dispatcher.prepareForm({ ...request(word), rawArgs }),
    );
  });
});

test('a namespace called secret comes before the kind', async () => {
  const harness = withReferenceSecret();
  harness.vault.put('other', { password: canary });
  harness.cluster.add(externalSecret('secret/other', ['other#password']));
  harness.cluster.run({ ...workload('secret/app-env') }, 'other');
  expect(shownText(await harness.ask('secret get secret/app-env'))).toMatch(/-mount=kv other/);
});

test('a path that nothing reads isn’t taken for the secret of that name', async () => {
  const shown = shownText(
    await withReferenceSecret().ask('secret rotate kv/media/app-credentials --dry-run'),
  );
  expect(shown).toContain('Did you mean media/app-credentials?');
});

describe('a name that several secrets have', () => {
  function withSharedCache(options = {}) {
    const harness = openHarness(options);
    const locations = { 'chatelaine-locations': 'password=vault-only' };
    harness.vault.put('cache', { password: canary, 'ca-cert': canary }, locations);
    for (const app of ['shop/billing', 'media/orders'])
      for (const [suffix, key] of [
        ['ca', 'ca-cert'],
        ['password', 'password'],
      ]) {
        harness.cluster.add(externalSecret(`${app}-${suffix}`, [`cache#${key}`]));
        harness.cluster.run(workload(app), `${app.split('/')[1]}-${suffix}`);
      }
    return harness;
  }

  test.each(['kv/cache', 'cache', 'media/orders'])('%s with a key means one value', async (name) => {
    const shown = shownText(await withSharedCache().ask(`secret rotate ${name} password --dry-run`));
    expect(shown).toMatch(/kv\/cache \(as v8\).*Restart.*orders/s);
  });

  test('is ambiguous without a key', async () => {
    expect(shownText(await withSharedCache().ask('secret rotate kv/cache'))).toContain(
      '4 secrets have that name',
    );
  });

  test('doesn’t go on to another path that has the key', async () => {
    const harness = openHarness();
    harness.vault.put('cache', { 'ca-cert': canary });
    harness.vault.put('queue', { password: canary }, { 'chatelaine-locations': 'password=vault-only' });
    for (const app of ['shop/billing', 'media/orders'])
      harness.cluster.add(externalSecret(app, ['cache#ca-cert', 'queue#password']));
    const shown = shownText(await harness.ask('secret rotate kv/cache password --dry-run'));
    expect(shown).toContain('2 secrets have that name');
  });

  test('offers only those with the key, if they have different values', async () => {
    const harness = withSharedCache();
    harness.vault.put('queue', { password: canary });
    harness.cluster.add(externalSecret('media/queue', ['queue#password']));
    harness.cluster.run(workload('media/orders'), 'queue');
    const shown = shownText(await harness.ask('secret rotate orders password --dry-run'));
    expect(shown).toContain('can mean media/orders-password or media/queue.');
  });

  test('keeps a secret whose keys the bot can’t list among the choices', async () => {
    const harness = withSharedCache();
    const reads = [{ path: 'queue', how: 'find' }];
    harness.cluster.add(externalSecret('media/queue', [], { reads }));
    harness.cluster.run(workload('media/orders'), 'queue');
    const shown = shownText(await harness.ask('secret rotate orders password --dry-run'));
    expect(shown).toContain('can mean media/orders-password or media/queue.');
  });
});

describe('a key’s name in the Secret', () => {
  function withRenamedKey() {
    const harness = openHarness();
    const locations = { 'chatelaine-locations': 'claim=vault-only' };
    harness.vault.put('plex', { claim: canary, other: canary }, locations);
    const reads = [
      { path: 'plex', how: 'data', property: 'claim', secretKey: 'PLEX_CLAIM' },
      { path: 'plex', how: 'data', property: 'other', secretKey: 'other' },
    ];
    const renamedInTemplate = [{ from: 'PLEX_CLAIM', to: 'PLEX_URL', isEmbedded: true }];
    harness.cluster.add(externalSecret('media/plex', [], { reads, renamedInTemplate }));
    harness.cluster.run(workload('media/plex'));
    return harness;
  }

  test.each([
    ['rotate media/plex PLEX_CLAIM --dry-run', /claim.*kv\/plex \(as v8\)/s],
    ['set media/plex PLEX_CLAIM --dry-run', /claim.*kv\/plex \(as v8\)/s],
    ['leaked media/plex PLEX_CLAIM', /“claim” in media\/plex/],
    ['leaked media/plex --key PLEX_URL', /“claim” in media\/plex/],
    ['set media/plex PLEX_URL --dry-run', /has PLEX_URL under another name/],
  ])('%s', async (line, expected) => {
    const shown = shownText(await withRenamedKey().ask(`secret ${line}`));
    expect(shown).toMatch(expected);
    expect(shown).not.toContain('“other” in');
  });

  test('withdraws no other key’s report if Vault has a key of that name too', async () => {
    const harness = withRenamedKey();
    harness.vault.put(
      'plex',
      { claim: canary, other: canary, PLEX_CLAIM: canary },
      { 'chatelaine-locations': 'claim=external' },
    );
    await harness.ask('secret leaked media/plex claim --confirm');
    const card = await harness.ask('secret leaked media/plex PLEX_CLAIM --withdraw --confirm');
    expect(shownText(card)).toMatch(/no leak that you may withdraw/i);
  });

  test('records and withdraws the leak of the key in Vault', async () => {
    const harness = withRenamedKey();
    await harness.ask('secret policy media/plex claim --location external');
    await harness.ask('secret leaked media/plex PLEX_CLAIM --confirm');
    expect(shownText(await harness.ask('secret todo'))).toMatch(/claim in media\/plex/);
    await harness.ask('secret leaked media/plex PLEX_CLAIM --withdraw --reason mistake --confirm');
    expect(shownText(await harness.ask('secret todo'))).not.toMatch(/claim in media\/plex/);
  });
});
