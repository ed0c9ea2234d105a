/** Infers the store for a new secret from the ExternalSecrets in the cluster. A store's Vault role may read only some paths. */

import type { PlainObjectName, VaultPath } from '../../../core/names/names.ts';
import type { StoreName, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { pathsOf } from '../../../engine/permissions/visible-secrets.ts';

/** Returns the store on which the most closely related secrets agree, if there is one. */
export function inferStore(
  usable: readonly StoreName[],
  secrets: readonly SyncedSecret[],
  { target, path }: { readonly target: PlainObjectName; readonly path: VaultPath },
): StoreName | undefined {
  const storeOf = ({ namespace, store }: SyncedSecret): StoreName | undefined =>
    usable.find(
      (each) =>
        each.kind === store.kind && each.name === store.name && (each.namespace ?? namespace) === namespace,
    );
  const known = secrets.filter((each) => storeOf(each) !== undefined);
  const inNamespace = known.filter(({ namespace }) => namespace === target.namespace);
  const ofApp = inNamespace.filter(({ name }) => name.split('-')[0] === target.name.split('-')[0]);
  const isWidelyUsed = new Set(known.map(({ namespace }) => namespace)).size > 1;
  const groups = [ofApp, nearest(ofApp, path), nearest(known, path), inNamespace, isWidelyUsed ? known : []];
  const [store] = groups.map((group) => new Set(group.map(storeOf))).find(({ size }) => size === 1) ?? [];
  return store;
}

/** The secrets whose paths share the most leading segments with this one, and at least one. */
function nearest(secrets: readonly SyncedSecret[], path: VaultPath): readonly SyncedSecret[] {
  const segments = path.split('/');
  for (let length = segments.length; length > 0; length -= 1) {
    const prefix = `${segments.slice(0, length).join('/')}/`;
    const found = secrets.filter((secret) => pathsOf(secret).some((each) => `${each}/`.startsWith(prefix)));
    if (found.length > 0) return found;
  }
  return [];
}
