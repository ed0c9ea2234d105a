/**
 * The initial contents of a remote cluster. It runs a few of the homelab's apps, and `media/preview`, which the
 * bot's own cluster doesn't have.
 */

import { type JsonObject, type Manifest, valueAt } from '../kubernetes/api/kube-object.ts';
import { seedHomelab } from '../kubernetes/seed.ts';
import { homelab, type SeedSecret, type VaultSeed } from '../vault/seed.ts';

/** The Vault secret of the app `media/preview`, which runs only in remote clusters. */
export const previewSecret: SeedSecret = {
  path: 'media/preview',
  keys: { 'api-key': 'hex' },
  version: 1,
  custom: { 'chatelaine-locations': 'api-key=vault-only' },
};

/**
 * The initial secrets of a Vault or KV mount that belongs to one remote cluster. Their version numbers differ from
 * those of the same paths in the main Vault.
 */
export const remoteSecrets: VaultSeed = [
  ...homelab
    .filter(({ path }) => ['media/jellyfin', 'radarr'].includes(path))
    .map((secret) => ({ ...secret, version: 3 })),
  previewSecret,
];

/**
 * Returns the Kubernetes objects of a remote cluster. Its ClusterSecretStore reads from the KV mount `mount`, and has
 * the same Vault address as the store in the bot's own cluster.
 */
export function remoteObjects(mount: string): readonly Manifest[] {
  const { objects } = seedHomelab();
  const named = (...names: readonly string[]): readonly Manifest[] =>
    objects.filter(({ metadata }) => names.includes(metadata.name ?? ''));
  const preview = replaceIn(replaceIn(named('jellyfin'), 'jellyfin', 'preview'), 'JELLYFIN', 'PREVIEW');
  const apps = [...named('jellyfin', 'radarr'), ...preview];
  return [
    ...named('media', 'external-secrets'),
    ...named('vault').map((store) => withMount(store, mount)),
    ...replaceIn(apps, 'kv/data/', `${mount}/data/`),
  ];
}

function replaceIn(objects: readonly Manifest[], text: string, replacement: string): readonly Manifest[] {
  return JSON.parse(JSON.stringify(objects).replaceAll(text, replacement)) as readonly Manifest[];
}

function withMount(store: Manifest, path: string): Manifest {
  const vault = valueAt(store, 'spec', 'provider', 'vault') as JsonObject;
  return { ...store, spec: { provider: { vault: { ...vault, path } } } };
}
