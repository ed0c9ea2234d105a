/** Says which stores and ExternalSecrets a broken link affects. */

import { locate, noFocus } from '../../../core/names/locate.ts';
import type { StoreName, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { BrokenLink } from './incidents.ts';

type Scope = Pick<BrokenLink, 'problem' | 'otherStores'>;

export function affectsSecret(link: Scope, secret: SyncedSecret): boolean {
  const { kind, name } = secret.store;
  const { cluster } = locate(noFocus, secret);
  return affectsStore(link, {
    kind,
    name,
    cluster,
    ...(kind === 'SecretStore' && { namespace: secret.namespace }),
  });
}

/** An alert about several SecretStores only names one, so with `otherStores`, any in its cluster may be affected. */
export function affectsStore({ problem, otherStores }: Scope, store: StoreName): boolean {
  if (problem.code === 'certificate-expiring') return false;
  if (problem.code === 'unwatched') return true;
  const { kind, name, namespace, cluster } = store;
  const place = namespace === undefined ? { cluster, namespace } : locate(noFocus, { namespace });
  if (place.cluster !== problem.cluster) return false;
  if (problem.code !== 'store-not-ready') return true;
  const isNamed = name === problem.store.name && place.namespace === problem.store.namespace;
  return kind === problem.store.kind && (isNamed || otherStores !== undefined);
}
