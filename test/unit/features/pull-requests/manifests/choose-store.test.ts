import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { readStore } from '../../../../../src/adapters/external-secrets/stores/stores.ts';
import { FakeCluster, externalSecret as synced } from '../../../../support/fake-cluster.ts';
import { externalSecret } from './layouts.ts';
import { folder, manifests, requestFor, snapshotOf, textIn } from './repository.ts';

/** A name with a slash is a SecretStore. Any other is a ClusterSecretStore. */
function storeNamed(text: string) {
  const [name, namespace] = text.split('/').toReversed();
  return { kind: namespace === undefined ? 'ClusterSecretStore' : 'SecretStore', name, namespace };
}

async function chosen(configured: string, existing: readonly string[], files = {}): Promise<string> {
  const planner = manifests({ store: storeNamed(configured), stores: () => existing.map(storeNamed) });
  const plan = await planner.newExternalSecret(snapshotOf(files), requestFor('KEY'));
  const { kind, name } = parse(textIn(plan, plan.object.path)).spec.secretStoreRef;
  return `${kind} ${name}`;
}

test.each([
  [
    'the configured store, if the namespace can use it',
    'vault',
    ['vault', 'media/own'],
    'ClusterSecretStore vault',
  ],
  ['the configured store, if no store is known', 'vault', [], 'ClusterSecretStore vault'],
  [
    'the configured cluster store, although only another is known',
    'vault',
    ['other'],
    'ClusterSecretStore vault',
  ],
  [
    'the namespace’s own store',
    'home/home-vault',
    ['home/home-vault', 'media/media-vault'],
    'SecretStore media-vault',
  ],
  ['the namespace’s own store instead of a missing cluster store', 'vault', ['media/own'], 'SecretStore own'],
  [
    'the only cluster store, if the namespace has no store',
    'home/vault',
    ['home/vault', 'all'],
    'ClusterSecretStore all',
  ],
  [
    'the app’s own store',
    'home/vault',
    ['media/jelly', 'media/jellyfin', 'media/plex'],
    'SecretStore jellyfin',
  ],
])('uses %s', async (_what, configured, existing, expected) => {
  expect(await chosen(configured, existing)).toBe(expected);
});

test('follows the ExternalSecrets in the same directory if the namespace has several stores', async () => {
  const files = { [`${folder}/other.yaml`]: externalSecret('other', 'b') };
  expect(await chosen('vault', ['media/a', 'media/b'], files)).toBe('SecretStore b');
});

test.each([
  [['home/vault'], 'none of the secret stores that are available in namespace media'],
  [['media/a', 'media/b'], 'more than one secret store could be used in namespace media: SecretStore a'],
])('refuses with the stores %s', async (existing, reason) => {
  await expect(chosen('home/vault', existing)).rejects.toMatchObject({
    problem: expect.stringContaining(reason),
  });
});

function planWithConditions(conditions: readonly object[], others: readonly string[] = []) {
  const store = readStore('ClusterSecretStore', { metadata: { name: 'vault' }, spec: { conditions } });
  const planner = manifests({ stores: () => [store, ...others.map(storeNamed)] });
  return planner.newExternalSecret(snapshotOf({}), requestFor('KEY'));
}

const byName = (name: string) => ({
  namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } },
});

test.each([
  [[{ namespaces: ['home'] }, { namespaces: ['media'] }], false],
  [[{ namespaceRegexes: ['edi'] }], false],
  [[byName('media')], false],
  [[{ namespaceSelector: {} }], false],
  [[{ namespaces: ['home'] }, { namespaceSelector: { matchLabels: { vault: 'yes' } } }], true],
  [[{ namespaceSelector: { matchExpressions: [{ key: 'vault', operator: 'Exists' }] } }], true],
])('accepts a cluster store with the conditions %j (warning: %s)', async (conditions, warns) => {
  const { notes } = await planWithConditions(conditions);
  expect(notes.some((note) => note.includes('Check that its conditions match media'))).toBe(warns);
});

test.each([{ namespaces: ['home'] }, { namespaceRegexes: ['^edi', '('] }, byName('home'), {}])(
  'skips a cluster store with the condition %j',
  async (condition) => {
    await expect(planWithConditions([condition])).rejects.toMatchObject({
      problem: 'the conditions of ClusterSecretStore vault don’t allow namespace media',
    });
    const plan = await planWithConditions([condition], ['open']);
    expect(parse(textIn(plan, plan.object.path)).spec.secretStoreRef.name).toBe('open');
  },
);

/** Each secret is `name path store`. */
async function planAmong(secrets: readonly string[], settings = {}, request = {}) {
  const cluster = new FakeCluster();
  for (const [name, path, store] of secrets.map((each) => each.split(' ')))
    cluster.add(synced(name, [path], { store: storeNamed(store) }));
  const stores = () => ['a', 'b', 'c'].map(storeNamed);
  const planner = manifests({ stores, isStoreChosen: false, secretSync: () => cluster, ...settings });
  const plan = await planner.newExternalSecret(snapshotOf({}), { ...requestFor('KEY'), ...request });
  return { ...plan, store: parse(textIn(plan, plan.object.path)).spec.secretStoreRef.name };
}

test.each([
  ['the app’s other secrets', ['media/jellyfin-db db/jellyfin b', 'media/plex media/plex c']],
  ['the nearest paths', ['home/wiki media/jellyfin/wiki b', 'media/plex media/plex c']],
  ['all other secrets', ['home/wiki home/wiki b', 'books/shelf books/shelf b']],
])('without a chosen store, follows %s', async (_, secrets) => {
  expect(await planAmong(secrets)).toMatchObject({ store: 'b', storeDoubt: undefined });
});

test('doubts a store that nothing points to', async () => {
  const { storeDoubt } = await planAmong(['home/wiki home/wiki b']);
  expect(storeDoubt).toEqual({ store: 'a', alternatives: ['b', 'c'] });
});

test('a chosen store wins over the app’s', async () => {
  const secrets = ['media/jellyfin-db db/jellyfin b'];
  expect((await planAmong(secrets, { isStoreChosen: true, store: storeNamed('c') })).store).toBe('c');
  expect((await planAmong(secrets, {}, { store: 'c' })).store).toBe('c');
  await expect(planAmong(secrets, {}, { store: 'd' })).rejects.toMatchObject({ code: 'bad-argument' });
});

test.each([
  ['v2', 'kv', undefined],
  ['v1', 'kv', 'is set up for KV v1'],
  ['v2', 'other', 'isn’t known to read the Vault mount kv'],
])('a store for KV %s at %s gets the warning: %s', async (version, path, warning) => {
  const cluster = new FakeCluster();
  const spec = { provider: { vault: { server: 'https://vault.example.org', path, version } } };
  cluster.index.putStore(readStore('ClusterSecretStore', { metadata: { name: 'vault' }, spec }));
  const planner = manifests({ stores: () => cluster.index.stores(), secretSync: () => cluster });
  const { notes } = await planner.newExternalSecret(snapshotOf({}), requestFor('KEY'));
  expect(notes.flatMap((note) => note.beforeMerge ?? [])).toEqual(
    warning ? [expect.stringContaining(warning)] : [],
  );
});
