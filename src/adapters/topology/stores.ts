/** Maps the remote keys of ExternalSecrets and PushSecrets to the paths of one Vault. */

import { z } from 'zod';
import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { VaultStore } from '../../core/ports/survey.ts';
import type { ManagedKey, Search, StoredKey } from '../../core/ports/topology.ts';
import { trimSlashes } from '../../core/text.ts';
import { boundedText, listOf } from '../clients/kubernetes/fields.ts';
import type { SecretSummary, StoreRef } from '../external-secrets/external-secret.ts';
import { findMayMatch, searchesOf } from '../external-secrets/find.ts';
import { normaliseKey } from '../external-secrets/key-paths.ts';
import { parsePath } from '../external-secrets/names.ts';

export interface VaultAccess {
  /** The current time, against which an ExternalSecret's last sync is measured. */
  readonly now: number;
  readonly stores: readonly VaultStore[];
  readonly listKeys?:
    | ((mount: string, path: VaultPath) => Promise<readonly KeyName[] | undefined>)
    | undefined;
}

export type Place = Pick<StoredKey, 'mount' | 'path'>;

/** Returns undefined for another Vault's store, and for a path that the bot doesn't accept. */
export type Locate = (store: StoreRef, namespace: string, remoteKey: string) => Place | undefined;

/** Returns the lookup of a store's entries. A store that names no mount has one for each mount. */
function lookUpStores(
  stores: readonly VaultStore[],
): (store: StoreRef, namespace: string) => readonly VaultStore[] {
  const usable = stores.filter(({ version }) => version === 'v2');
  const byName = Map.groupBy(usable, ({ namespace = '', name }) => `${namespace}/${name}`);
  return ({ kind, name }, namespace) =>
    byName.get(`${kind === 'SecretStore' ? namespace : ''}/${name}`) ?? [];
}

/** Calls `onUnsupported` with the full name of each path that the bot doesn't accept. */
export function indexStores(stores: readonly VaultStore[], onUnsupported: (path: string) => void): Locate {
  const entriesOf = lookUpStores(stores.filter(({ mount }) => mount !== undefined));
  return (reference, namespace, remoteKey) => {
    // If a store names no mount, its remote keys start with one.
    const listed = entriesOf(reference, namespace);
    const store = listed.find(({ mount }) => listed.length === 1 || remoteKey.startsWith(`${mount}/`));
    if (store === undefined) return undefined;
    const mount = trimSlashes(store.mount ?? '');
    const raw = normaliseKey({ ...store, path: mount }, remoteKey, mount);
    if (raw === undefined) return undefined;
    const path = parsePath(raw);
    if (path === undefined) onUnsupported(`${mount}/${raw}`);
    return path && { mount, path };
  };
}

/** Returns the `dataFrom.find` entries that search this Vault, once for each mount. */
export function listSearches(
  stores: readonly VaultStore[],
  secrets: readonly SecretSummary[],
): readonly Search[] {
  const entriesOf = lookUpStores(stores);
  const mounts = [...new Set(stores.flatMap(({ mount }) => (mount === undefined ? [] : trimSlashes(mount))))];
  return secrets.flatMap(({ references, name: { namespace } }) =>
    references
      .filter((reference) => reference.how === 'find')
      .flatMap((reference) =>
        mounts.map((mount) => {
          // An entry doesn't say whether its store names the mount or leaves that to `find.path`, so both count.
          const searches = entriesOf(reference.store, namespace)
            .flatMap((store) => [
              { ...store, path: store.mount && trimSlashes(store.mount) },
              { version: store.version },
            ])
            .flatMap((layout) => searchesOf(reference, layout, mount));
          return {
            namespace,
            mount,
            mayMatch: (path: VaultPath) => searches.some((each) => findMayMatch(each, path)),
          };
        }),
      ),
  );
}

const PushSecret = z.object({
  metadata: z.object({ namespace: z.string() }),
  spec: z.object({
    secretStoreRefs: listOf(
      z.object({
        name: boundedText().default(''),
        kind: z.enum(['SecretStore', 'ClusterSecretStore']).catch('SecretStore'),
      }),
    ),
    data: listOf(z.object({ match: z.object({ remoteRef: z.object({ remoteKey: boundedText() }) }) })),
    dataTo: listOf(z.object({ remoteKey: boundedText().default('') })),
  }),
});

/** Returns the paths that a PushSecret writes. */
export function readPushSecret(object: unknown, locate: Locate): readonly ManagedKey[] | undefined {
  const parsed = PushSecret.safeParse(object).data;
  if (parsed === undefined) return undefined;
  const { secretStoreRefs, data, dataTo } = parsed.spec;
  const remoteKeys = [...data.map(({ match }) => match.remoteRef), ...dataTo].map((each) => each.remoteKey);
  return secretStoreRefs.slice(0, 20).flatMap((store) =>
    remoteKeys.flatMap((remoteKey) => {
      const place = locate(store, parsed.metadata.namespace, remoteKey);
      return place === undefined ? [] : { ...place, by: 'a PushSecret' };
    }),
  );
}
