import { describe, expect, test } from 'vitest';
import { KeyName, VaultPath } from '../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { scheduledBatchState } from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, reads, workload } from '../../../support/fake-cluster.ts';
import { admin, canary, type Harness, openHarness } from '../../../support/harness.ts';
import { wordsOf, writesBesideLeakRecords } from '../../../support/read-card.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

/** The secret flows/app, with one key. */
function harnessWith(key: string, custom: Record<string, string> = {}): Harness {
  const harness = openHarness({ page: true });
  harness.vault.put('flows/app', { [key]: canary }, custom);
  harness.cluster.add(externalSecret('flows/app', ['flows/app']));
  harness.cluster.run(workload('flows/app'));
  return harness;
}

function isUnchanged(harness: Harness, key: string): boolean {
  return harness.vault.secrets.get('flows/app')?.versions.at(-1)?.get(key) === canary;
}

const marked = { 'chatelaine-encryption-keys': 'key=yes' };

describe.each<[string, string, Record<string, string>, string]>([
  ['a marked encryption key', 'key', marked, 'marked as an encryption key'],
  ['a suspected encryption key', 'APP_KEY', {}, 'unreadable'],
  ['an age key', 'AGE_KEY', {}, 'unreadable'],
  ['the key of Node-RED', 'credential_secret', {}, 'unreadable'],
  [
    'a suspected key stored as vault-only',
    'APP_KEY',
    { 'chatelaine-locations': 'APP_KEY=vault-only' },
    'unreadable',
  ],
  [
    'a key with an unknown location',
    'key',
    { 'chatelaine-locations': 'key=in-hsm' },
    'doesn’t recognise the location',
  ],
  ['a key that is external in the legacy list', 'key', { 'chatelaine-natures': 'key=external' }, 'Get a new'],
  ['a key with an unknown format', 'key', { 'chatelaine-recipes': 'key=base32:52:alphanumeric' }, '--kind'],
  ['half of an unknown kind of key pair', 'id.pub', { 'chatelaine-key-pairs': 'id=ml-dsa' }, 'key pair'],
])('%s', (_title, key, custom, reason) => {
  test.each([
    `secret rotate flows/app ${key} --location vault-only`,
    'secret rotate flows/* --location vault-only --confirm',
    'secret leaked flows --location vault-only --confirm',
  ])('is left alone by %s', async (line) => {
    const harness = harnessWith(key, custom);
    expect(wordsOf(await harness.ask(line))).toContain(reason);
    expect(writesBesideLeakRecords(harness)).toEqual([]);
  });

  test('is left alone by a schedule that already exists', async () => {
    const harness = harnessWith(key, { 'chatelaine-locations': `${key}=vault-only`, ...custom });
    const due = {
      target: 'flows/app',
      path: VaultPath.parse('flows/app'),
      key: KeyName.parse(key),
    };
    const settings = {
      rotationsPerDay: 5,
      pauseSeconds: 0,
      syncSeconds: 5,
      rolloutSeconds: 5,
      settleSeconds: 0,
      watchSeconds: 0,
    };
    const state = scheduledBatchState([due], { since: new Date().toISOString(), settings }, {});
    const start = { id: 'night', kind: 'rotate-many', state, actor: admin, requestId: 'night', locks: [] };
    const card = await harness.operations.start({ ...start, replyTo: { channel: 'C0ALERTS' } });
    expect(card && wordsOf(card)).toContain(reason);
    expect(harness.vault.writes).toEqual([]);
  });

  test('can’t be scheduled for automatic rotation', async () => {
    const harness = harnessWith(key, custom);
    expect((await harness.ask('secret policy flows/app every 30d --auto')).state).toBe('failure');
    expect(harness.vault.writes).toEqual([]);
  });
});

describe('encryption keys', () => {
  test('the location question covers them for any name, and the answer is enforced', async () => {
    const harness = harnessWith('key');
    const question = await harness.ask('secret rotate flows/app key');
    expect(wordsOf(question)).toContain('stored data depends on the old one');
    await harness.ask(question.actions!.at(-1)!.command.with({ location: 'encryption-key' }));
    expect(harness.vault.secrets.get('flows/app')?.custom).toEqual(marked);
  });

  test('a key is suspected by its name in the Secret', async () => {
    const harness = harnessWith('key');
    const read = { ...reads('flows/app#key'), secretKey: 'N8N_ENCRYPTION_KEY' };
    harness.cluster.add(externalSecret('flows/app', [], { reads: [read] }));
    await harness.ask('secret rotate flows/app key --location vault-only');
    expect(harness.vault.writes).toEqual([]);
  });

  test('a key is suspected by the name that a template gives it after a prefix', async () => {
    const harness = harnessWith('key');
    const renamedInTemplate = [{ from: 'app_key', to: 'N8N_ENCRYPTION_KEY' }];
    harness.cluster.add(
      externalSecret('flows/app', [], {
        reads: [{ ...reads('flows/app'), prefix: 'app_' }],
        renamedInTemplate,
      }),
    );
    expect(wordsOf(await harness.ask('secret rotate flows/app key --location vault-only'))).toContain(
      'unreadable',
    );
  });

  test('a schedule that names one beside an ordinary key is refused', async () => {
    const harness = harnessWith('token');
    const locations = { 'chatelaine-locations': 'token=vault-only,MEILI_MASTER_KEY=vault-only' };
    harness.vault.put('flows/app', { token: canary, MEILI_MASTER_KEY: canary }, locations);
    const card = await harness.ask('secret policy flows/app token MEILI_MASTER_KEY --every 30d --auto');
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain('MEILI_MASTER_KEY');
    expect(harness.vault.secrets.get('flows/app')?.custom).toEqual(locations);
  });

  test('a key is suspected by its workload’s image', async () => {
    const harness = harnessWith('password');
    harness.cluster.run(workload('flows/backup', { images: ['restic/restic:0.18.0'] }), 'app');
    await harness.ask('secret rotate flows/app password --location vault-only');
    expect(harness.vault.writes).toEqual([]);
  });

  test.each([
    ['suspected', 'APP_KEY', {}],
    ['marked', 'key', marked],
  ])(
    'a %s key is rotated only after someone confirms that no data depends on it',
    async (_title, key, custom) => {
      const harness = harnessWith(key, custom);
      const question = await harness.ask(`secret policy flows/app ${key} --location vault-only`);
      expect(harness.vault.writes).toEqual([]);
      await harness.ask(question.actions!.find(({ confirms }) => confirms)!.command);
      expect((await harness.ask(`secret rotate flows/app ${key}`)).state).toBe('success');
      expect(isUnchanged(harness, key)).toBe(false);
    },
  );

  test('set replaces a marked key only with --replace-encryption-key, and the mark stays', async () => {
    const harness = harnessWith('key', marked);
    const refusal = await harness.ask('secret set flows/app key');
    expect([refusal.state, refusal.actions]).toEqual(['failure', undefined]);
    const card = await harness.ask('secret set flows/app key --replace-encryption-key');
    const found = await harness.store.find(card.links?.[0]?.url.split('/').at(-1) ?? '', call);
    if (found === undefined) throw new Error('no link');
    const values = new Map([[KeyName.parse('key'), new SecretValue('the-re-encrypted-key')]]);
    await harness.take({ request: found.request, values }, call);
    expect(isUnchanged(harness, 'key')).toBe(false);
    expect(harness.vault.secrets.get('flows/app')?.custom).toMatchObject(marked);
  });

  test('set warns about a suspected key', async () => {
    const card = await harnessWith('APP_KEY').ask('secret set flows/app APP_KEY');
    expect(wordsOf(card)).toContain('APP_KEY looks like an encryption key');
  });
});

describe('unreadable metadata', () => {
  test('set refuses a key with an unknown location until the location is set again', async () => {
    const harness = harnessWith('key', { 'chatelaine-locations': 'key=in-hsm' });
    expect((await harness.ask('secret set flows/app key')).state).toBe('failure');
    await harness.ask('secret policy flows/app key --location external');
    expect((await harness.ask('secret set flows/app key')).links).toHaveLength(1);
  });

  test('versions with unreadable records count towards the daily limit', async () => {
    const harness = harnessWith('key', { 'chatelaine-versions': 'v7=x,v6=x,v5=x,v4=x,v3=x' });
    expect(wordsOf(await harness.ask('secret rotate flows/app key --location vault-only'))).toContain(
      '5 times in the last 24 hours',
    );
  });

  test('--kind replaces an unknown format', async () => {
    const harness = harnessWith('key', { 'chatelaine-recipes': 'key=base32:52:alphanumeric' });
    expect((await harness.ask('secret rotate flows/app key --kind hex --location vault-only')).state).toBe(
      'success',
    );
  });
});

test.each(['shared', 'external'])('--location %s doesn’t lose to a recorded vault-only', async (location) => {
  const harness = harnessWith('token', { 'chatelaine-locations': 'token=vault-only' });
  const card = await harness.ask(`secret rotate flows/app token --location ${location}`);
  expect(wordsOf(card)).toContain(`/secret policy flows/app token --location ${location}`);
  expect(harness.vault.writes).toEqual([]);
});

describe('a pinned version', () => {
  /** The path has seven versions, and keeps no more. */
  function pinnedTo(version: string): Harness {
    const harness = harnessWith('token', { 'chatelaine-locations': 'token=vault-only' });
    harness.vault.store.annotate('flows/app', 'setup', false, (entry) => {
      entry.maxVersions = 7;
    });
    harness.cluster.add(
      externalSecret('flows/archive', [], { reads: [{ ...reads('flows/app#old'), version }] }),
    );
    return harness;
  }

  test.each([
    'secret rotate flows/app token',
    'secret set flows/app token',
    'secret leaked flows/app --confirm',
  ])('is not pushed out by %s', async (line) => {
    const harness = pinnedTo('1');
    expect(wordsOf(await harness.ask(line))).toContain('discard v1 of kv/flows/app, to which flows/archive');
    expect(writesBesideLeakRecords(harness)).toEqual([]);
  });

  test('that Vault will keep doesn’t block a rotation', async () => {
    const harness = pinnedTo('2');
    await harness.ask('secret rotate flows/app token');
    expect(isUnchanged(harness, 'token')).toBe(false);
  });
});
