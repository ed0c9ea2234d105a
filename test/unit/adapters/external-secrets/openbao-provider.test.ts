import { expect, test } from 'vitest';
import { SecretIndex } from '../../../../src/adapters/external-secrets/secret-index.ts';
import { readStore } from '../../../../src/adapters/external-secrets/stores/stores.ts';
import { VaultPath } from '../../../../src/core/names/names.ts';
import { call, manifest, name, startCluster, vaultStore } from '../cluster.ts';
import { data, identity, secretSummary } from '../manifests.ts';

const paths = ['app', 'media/app', 'kv/app', 'kv/data/app'].map((each) => VaultPath.parse(each));

function indexWith(spec: object, store: object = {}): SecretIndex {
  const index = new SecretIndex(identity);
  index.put(secretSummary('media/app', { spec }));
  const openBao = { server: identity.addresses[0], ...store };
  index.putStore(
    readStore('ClusterSecretStore', { metadata: { name: 'vault' }, spec: { provider: { openBao } } }),
  );
  return index;
}

test.each<[string, object, readonly string[], object?]>([
  ['defaults to the mount kv', data('media/app#key'), ['media/app']],
  ['keeps a leading mount in the key', data('kv/app'), ['kv/app'], { path: 'kv' }],
  ['keeps a leading mount and data/', data('kv/data/app'), ['kv/data/app']],
  ['reads nothing of ours from another mount', data('app'), [], { path: 'other' }],
  ['ignores metadataPolicy', { dataFrom: [{ extract: { key: 'app', metadataPolicy: 'Fetch' } }] }, ['app']],
  [
    'finds names only in the root',
    { dataFrom: [{ find: { path: 'media', name: { regexp: 'app' } } }] },
    ['app'],
  ],
])('an openBao store %s', (_title, spec, expected, store) => {
  const index = indexWith(spec, store);
  expect(paths.filter((path) => index.readersOf(path).length > 0)).toEqual(expected);
  expect(paths.filter((path) => index.possibleReadersOf(path).length > 0)).toEqual(expected);
});

test('an openBao store at an unknown URL protects the path that it may read', () => {
  const index = indexWith(data('kv/app'), { server: 'https://bao.example.com' });
  const path = VaultPath.parse('kv/app');
  expect(index.readersOf(path)).toEqual([]);
  expect(index.possibleReadersOf(path, 'other-stores')).toEqual([{ namespace: 'media', name: 'app' }]);
});

test('the mock operator reads the keys of an openBao store as written', async () => {
  const store = {
    ...vaultStore,
    metadata: { name: 'bao' },
    spec: { provider: { openBao: { server: identity.addresses[0] } } },
  };
  const secretStoreRef = { kind: 'ClusterSecretStore', name: 'bao' };
  const { adapter, standIn, vault } = await startCluster({
    objects: [store, manifest('media/app', { secretStoreRef, ...data('media/jellyfin#api-key') })],
  });
  vault.write('media/jellyfin', { 'api-key': 'two' });
  vault.write('kv/media/jellyfin', { 'api-key': 'in a folder named kv' });
  standIn.put(manifest('media/other', { secretStoreRef, ...data('kv/media/jellyfin#api-key') }));
  const ticket = await adapter.secretSync.forceSync(name('media/app'), 'op-1', call());
  expect(await adapter.secretSync.awaitSync(ticket, call())).toEqual({ state: 'live' });
  expect(standIn.secretValue('media', 'app', 'k0')).toBe('two');
  await expect.poll(() => standIn.secretValue('media', 'other', 'k0')).toBe('in a folder named kv');
});
