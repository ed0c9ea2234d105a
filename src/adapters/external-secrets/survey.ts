/** Describes the Vault stores of a cluster for `init`. */

import type { Call } from '../../core/async/call.ts';
import type { VaultStore } from '../../core/ports/survey.ts';
import { trimSlashes } from '../../core/text.ts';
import { listIfInstalled } from '../clients/kubernetes/list.ts';
import type { Send } from '../clients/kubernetes/request.ts';
import type { SecretSummary } from './external-secret.ts';
import { buildPath, normaliseKey } from './key-paths.ts';
import { parsePath } from './names.ts';
import { readStoreAuth } from './stores/auth.ts';
import { readStore } from './stores/stores.ts';

export async function listStores(send: Send, call: Call): Promise<readonly VaultStore[]> {
  const kinds = ['ClusterSecretStore', 'SecretStore'] as const;
  const found = await Promise.all(
    kinds.map((kind) => listIfInstalled(send, kind, (object) => readVaultStore(kind, object), call)),
  );
  return found.flatMap((each) => each ?? []);
}

function readVaultStore(kind: VaultStore['kind'], object: unknown): VaultStore | undefined {
  const { vault, name, namespace } = readStore(kind, object);
  const login = readStoreAuth(object);
  if (vault === undefined || login === undefined || !URL.canParse(vault.server)) return undefined;
  return {
    kind,
    namespace,
    name,
    server: vault.server,
    vaultNamespace: vault.namespace,
    mount: vault.path,
    version: vault.version,
    ...(vault.isOpenBao && { isOpenBao: true }),
    ...login,
    reads: [],
  };
}

/** Adds what the ExternalSecrets read through a store. Returns one entry for each mount that they read. */
export function withReads(store: VaultStore, secrets: readonly SecretSummary[]): readonly VaultStore[] {
  const layout = { path: store.mount, version: store.version, isOpenBao: store.isOpenBao };
  const keys = secrets
    .filter(({ name }) => store.namespace === undefined || store.namespace === name.namespace)
    .flatMap(({ name: reader, references }) =>
      references
        .filter((each) => each.store.kind === store.kind && each.store.name === store.name)
        .flatMap((each) => (each.how === 'find' ? [] : { reader, key: each.key })),
    );
  if (keys.length === 0 || store.version === 'v1') return [store];
  const byMount = Map.groupBy(keys, ({ key }) =>
    trimSlashes(store.mount ?? buildPath(layout, key).replace(/\/data(?:\/.*)?$/, '')),
  );
  return [...byMount].map(([mount, used]) => ({
    ...store,
    mount,
    reads: used.flatMap((read) => {
      const path = parsePath(normaliseKey(layout, read.key, mount) ?? '');
      return path === undefined ? [] : { ...read, path };
    }),
  }));
}
