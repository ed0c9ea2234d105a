import { expect, test } from 'vitest';
import { SecretIndex } from '../../../../src/adapters/external-secrets/secret-index.ts';
import { readStore } from '../../../../src/adapters/external-secrets/stores/stores.ts';
import { findUnmanagedSecrets } from '../../../../src/keys/catalog/unmanaged-secrets.ts';
import { data, identity, secretSummary, store } from '../../adapters/manifests.ts';

test('says why each ExternalSecret is in none of the configured mounts', () => {
  const stores = {
    kv: { path: 'kv' },
    second: { path: 'second' },
    third: { path: 'third' },
    old: { path: 'old', version: 'v1' },
    far: { path: 'kv', server: 'https://vault.example.com' },
  };
  const views = ['kv', 'second'].map((mount) => {
    const index = new SecretIndex({ ...identity, mount });
    for (const [name, vault] of Object.entries(stores)) index.putStore(store(name, vault));
    index.putStore(
      readStore('ClusterSecretStore', { metadata: { name: 'aws' }, spec: { provider: { aws: {} } } }),
    );
    for (const name of [...Object.keys(stores), 'aws', 'gone'])
      index.put(
        secretSummary(`app/${name}`, {
          spec: { secretStoreRef: { kind: 'ClusterSecretStore', name }, ...data('app#key') },
        }),
      );
    return { secretSync: { externalSecrets: () => index.all(), otherExternalSecrets: () => index.others() } };
  });
  expect(findUnmanagedSecrets(views).map(({ name, reason }) => `${name} ${reason}`)).toEqual([
    'third other-mount',
    'old kv-v1',
    'far other-vault',
    'aws other-provider',
    'gone store-missing',
  ]);
});
