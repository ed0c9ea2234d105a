/** Simulates the `kubernetes` provider of External Secrets, for `data` and `extract`. */

import type { VaultForSync } from '../../vault/for-sync.ts';
import type { ObjectStore } from '../api/object-store.ts';
import { secretsIn } from '../pods/secret-values.ts';
import { VaultReader } from './provider.ts';

/** Reads the Secrets of one namespace as if they were the paths of a KV v1 mount. */
export function readerOfSecrets(store: ObjectStore, namespace: string): VaultReader {
  const secrets: VaultForSync = {
    read(path) {
      const data = secretsIn(store, namespace)(path.slice(namespace.length + 1));
      return data && { version: 0, data };
    },
    list: () => [],
    tags: () => ({}),
    sealed: () => false,
  };
  return new VaultReader(secrets, { server: '', path: namespace, version: 'v1' }, false);
}
