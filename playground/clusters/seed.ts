/**
 * The initial contents of a remote cluster. It runs a few of the homelab's apps, and `media/preview`, which the
 * bot's own cluster doesn't have.
 */

import type { JsonObject, Manifest } from '../kubernetes/api/kube-object.ts';
import { valueAt } from '../kubernetes/api/kube-object.ts';
import { seedHomelab } from '../kubernetes/seed.ts';
import type { SeedSecret, VaultSeed } from '../vault/seed.ts';
import { homelab } from '../vault/seed.ts';

/** The secret that only remote clusters read. */
export const previewSecret: SeedSecret = {
  path: 'media/preview',
  properties: { 'api-key': 'hex' },
  version: 1,
  custom: { 'chatelaine-locations': 'api-key=vault-only' },
};

/** The contents of a Vault or mount that only a remote cluster reads. Its versions differ from the homelab's. */
export const remoteSecrets: VaultSeed = [
  ...homelab
    .filter(({ path }) => ['media/jellyfin', 'radarr'].includes(path))
    .map((secret) => ({ ...secret, version: 3 })),
  previewSecret,
];

/** Returns the objects of a remote cluster whose store reads `mount` at the same address as the homelab's store. */
export function remoteObjects(mount: string): readonly Manifest[] {
  const { objects } = seedHomelab();
  const named = (...names: readonly string[]): readonly Manifest[] =>
    objects.filter(({ metadata }) => names.includes(metadata.name ?? ''));
  const apps = [...named('jellyfin', 'radarr'), ...replaceIn(named('jellyfin'), 'jellyfin', 'preview')];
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
