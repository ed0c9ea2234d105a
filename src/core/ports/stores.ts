/** Names secret stores, and matches them with the ExternalSecrets that use them. */

import { locate, noFocus, qualifiedName } from '../names/locate.ts';
import type { StoreName, SyncedSecret } from './secret-sync.ts';

/** `media/vault` for a SecretStore, and `vault` or `staging:vault` for a ClusterSecretStore. */
export function formatStoreName({ cluster, namespace, name }: StoreName): string {
  return namespace === undefined ? qualifiedName({ cluster, name }) : `${namespace}/${name}`;
}

/** Both must come from the same view. */
export function readsFromStore(secret: SyncedSecret, { kind, name, cluster, namespace }: StoreName): boolean {
  if (secret.store.kind !== kind || secret.store.name !== name) return false;
  return namespace === undefined
    ? locate(noFocus, secret).cluster === cluster
    : secret.namespace === namespace;
}
