import { describe, expect, test } from 'vitest';
import { pathsLastReadBy, rememberReader } from '../../../../../src/features/unread-paths/exports.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { openGitHarness } from '../../../../support/git-harness.ts';
import { shownText } from '../../../../support/harness.ts';
import { recordsIn } from '../../../../support/records.ts';

const unfit = [
  ['has leaked', 'leaked:2026-01-01T00:00:00Z'],
  ['was revoked', 'revoked:2026-01-01'],
  ['has expired', 'expires:2020-01-01'],
];

function keep(harness, path: string, facts?: string): void {
  harness.vault.put(path, { 'api-key': 'old', kept: 'old' });
  const { custom, versions } = harness.vault.secrets.get(path);
  if (facts) custom['chatelaine-values'] = `kept=1-${versions.length}|${facts}`;
}

describe('a key that its ExternalSecret no longer reads', () => {
  test.each(unfit)('isn’t read again if it %s', async (cause, facts) => {
    const harness = openGitHarness();
    keep(harness, 'media/jellyfin', facts);
    const text = shownText(await harness.ask('secret new media/jellyfin kept --confirm'));
    expect(text).toContain(`has kept ${cause}`);
    expect(text).toContain('/secret set media/jellyfin kept');
    expect(harness.gitHost.did).toEqual([]);
  });

  test('isn’t offered if another namespace reads it', async () => {
    const harness = openGitHarness();
    keep(harness, 'media/jellyfin');
    harness.cluster.add(externalSecret('home/other', ['media/jellyfin#kept']));
    const text = shownText(await harness.ask('secret new media/jellyfin kept --confirm'));
    expect(text).toContain('already exists in kv/media/jellyfin');
    expect(harness.gitHost.did).toEqual([]);
  });

  test('isn’t said to be entered after the merge', async () => {
    const harness = openGitHarness();
    harness.vault.put('media/jellyfin', { 'api-key': 'old', DB_PORT: 'old' });
    const text = shownText(await harness.ask('secret new media/jellyfin DB_PORT DB_USER --confirm'));
    expect(text).toContain('unlikely to work for DB_USER, so');
  });

  test('is only offered without --confirm', async () => {
    const harness = openGitHarness();
    keep(harness, 'media/jellyfin');
    const offer = await harness.ask('secret new media/jellyfin kept');
    expect(offer.title).toContain('Use the existing value');
    expect(shownText(offer)).toContain('can’t tell whether media/jellyfin has read it before');
    expect(harness.gitHost.did).toEqual([]);
  });
});

describe('a path that has lost its ExternalSecret', () => {
  const path = 'media/jellyseerr';
  const line = `secret new ${path} kept --confirm`;

  async function lastReadBy(namespace: string, name: string, facts?: string) {
    const harness = openGitHarness();
    keep(harness, path, facts);
    const source = {
      ...harness.view,
      records: recordsIn(harness.leases),
      call: { signal: new AbortController().signal },
    };
    await rememberReader(source, path, { namespace, name, targetSecret: name });
    expect(await pathsLastReadBy(source, { namespace, name })).toEqual([path]);
    return harness;
  }

  test('is remembered, although others are recorded at the same time', async () => {
    const { view, leases } = openGitHarness();
    const source = { ...view, records: recordsIn(leases), call: { signal: new AbortController().signal } };
    const readers = ['one', 'two', 'three'].map((name) => ({ namespace: 'media', name, targetSecret: name }));
    await Promise.all(readers.map((each) => rememberReader(source, `media/${each.name}`, each)));
    for (const each of readers) expect(await pathsLastReadBy(source, each)).toEqual([`media/${each.name}`]);
  });

  test('is read again by the same name', async () => {
    const harness = await lastReadBy('media', 'jellyseerr');
    expect(shownText(await harness.ask(line))).toContain('keeps the value that Vault already has');
  });

  test('gets a new key, although none of its own is read again', async () => {
    const harness = await lastReadBy('media', 'jellyseerr');
    await harness.ask(`secret new ${path} cookie`);
    harness.gitHost.merge(1);
    await harness.follow(() => harness.vault.writeCount(path) > 0 || harness.replies.size > 0);
    expect(await harness.vault.keys(path)).toEqual(['api-key', 'cookie', 'kept']);
  });

  test.each([
    ['media', 'other'],
    ['home', 'jellyseerr'],
  ])('is taken if its last reader was %s/%s', async (namespace, name) => {
    const harness = await lastReadBy(namespace, name);
    expect(shownText(await harness.ask(line))).toContain('already exists in Vault');
  });

  test('is taken if something reads it', async () => {
    const harness = await lastReadBy('media', 'jellyseerr');
    harness.cluster.add(externalSecret('home/other', [`${path}#kept`]));
    expect(shownText(await harness.ask(line))).toContain('already exists in Vault');
  });

  test.each(unfit)('isn’t read again if its value %s', async (cause, facts) => {
    const harness = await lastReadBy('media', 'jellyseerr', facts);
    expect(shownText(await harness.ask(line))).toContain(`has kept ${cause}`);
  });
});

test('a secret can’t be created again while its merged removal waits for an approval', async () => {
  const harness = openGitHarness();
  await harness.ask('secret remove media/jellyfin --confirm');
  harness.gitHost.merge(1, 'ada');
  await harness.follow(() => harness.messages.length > 1);
  await harness.follow(async () => (await harness.proposals.list({}))[0].record.unapproved !== undefined);
  harness.cluster.external.delete('media/jellyfin');
  expect(shownText(await harness.ask('secret new media/jellyfin cookie'))).toMatch(/\/approve [0-9a-f]{40}/);
});

test('there is no question about a key that only a write in Vault can add', async () => {
  const harness = openGitHarness();
  harness.vault.put('media/plex', { claim: 'x' });
  harness.cluster.add(externalSecret('media/plex', ['media/plex']));
  expect((await harness.ask('secret new media/plex DB_PORT')).title).not.toContain('random value');
});

test.each(['api-key', 'cookie', 'DB_PORT'])('%s isn’t added to a path that is deleted', async (key) => {
  const harness = openGitHarness();
  harness.vault.fails.set('keys', fault('vault-deleted'));
  expect(shownText(await harness.ask(`secret new media/jellyfin ${key}`))).toContain(
    'Wait until the path has its values',
  );
  expect(harness.gitHost.did).toEqual([]);
});

test('a deleted path is refused before the question where a value comes from', async () => {
  const harness = openGitHarness();
  harness.cluster.add(externalSecret('media/jellyfin', ['media/jellyfin']));
  harness.vault.fails.set('keys', fault('vault-deleted'));
  expect(shownText(await harness.ask('secret new media/jellyfin DB_PORT'))).toContain(
    'Wait until the path has its values',
  );
});

test.each([
  ['vault-only', ['rotate', 'set']],
  ['not-secret', ['set']],
  ['external', ['set']],
  ['encryption-key', []],
])('a key that exists, and is %s, can be changed with %j', async (location, commands) => {
  const harness = openGitHarness();
  harness.vault.put(
    'media/jellyfin',
    { 'api-key': 'old' },
    { 'chatelaine-locations': `api-key=${location}` },
  );
  const text = shownText(await harness.ask('secret new media/jellyfin api-key'));
  expect(text).toContain('already exists');
  expect(['rotate', 'set'].filter((each) => text.includes(`/secret ${each} `))).toEqual(commands);
});

test('no other key is added to a new secret whose merge waits for an approval', async () => {
  const harness = openGitHarness();
  await harness.ask('secret new media/jellyseerr cookie');
  harness.gitHost.merge(1, 'ada');
  await harness.follow(async () => (await harness.proposals.list({}))[0].record.unapproved !== undefined);
  harness.cluster.add(externalSecret('media/jellyseerr', ['media/jellyseerr#cookie']));
  expect(shownText(await harness.ask('secret new media/jellyseerr session'))).toContain(
    'pull request #1 was merged, but isn’t approved yet',
  );
});

test('there is no question about a key that a template already reads', async () => {
  const harness = openGitHarness();
  harness.vault.put('media/jellyfin', { DB_PORT: 'old' });
  const template = { templateKeys: ['port'], templateInputs: ['DB_PORT'] };
  harness.cluster.add(externalSecret('media/jellyfin', ['media/jellyfin'], template));
  expect(shownText(await harness.ask('secret new media/jellyfin DB_PORT'))).toContain('already exists');
});
