/** Builds the cluster objects and Vault secrets of the storm's apps. */

import { type Manifest, valueAt } from '../../../playground/kubernetes/api/kube-object.ts';
import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { people } from '../../../playground/slack/seed.ts';
import type { VaultSeed } from '../../../playground/vault/seed.ts';
import { type App as SeedApp, withApps } from '../../scenarios/bot/apps.ts';
import type { StormApp } from './jobs.ts';

/** Returns the homelab with these apps. An app's database, role and user are named after it. */
export function seedOf(apps: readonly StormApp[]): { objects: readonly Manifest[]; vaultSeed: VaultSeed } {
  const { seed, vaultSeed = [] } = withApps(apps.map(withDatabase));
  const clusters = apps.filter(({ database }) => database === 'operator').map(postgresCluster);
  return {
    objects: [...(seed?.objects ?? []), databaseStore(), ...clusters],
    vaultSeed: vaultSeed.flatMap((secret) => {
      const app = apps.find(({ name }) => name === secret.path);
      if (app?.database === 'static-role') return [];
      if (app?.command !== 'schedule') return secret;
      // Seeded versions are several days old, so this policy is overdue.
      const policy = { 'chatelaine-every': `${app.key}=1d|${people.admin}` };
      return { ...secret, custom: { ...secret.custom, ...policy } };
    }),
  };
}

function withDatabase({ seed, database, key }: StormApp): SeedApp {
  if (database === undefined) return seed;
  if (database === 'static-role') {
    const remoteRef = { key: `static-creds/${seed.name}`, property: 'password' };
    const secretStoreRef = { kind: 'ClusterSecretStore', name: 'vault-database' };
    return { ...seed, spec: { secretStoreRef, data: [{ secretKey: key, remoteRef }] } };
  }
  const template = {
    type: 'kubernetes.io/basic-auth',
    metadata: { labels: { 'cnpg.io/reload': 'true' } },
    data: { username: seed.name, password: '{{ .password }}', [key]: '{{ .password }}' },
  };
  const data = [{ secretKey: 'password', remoteRef: { key: `media/${seed.name}`, property: key } }];
  return {
    ...seed,
    keys: { [key]: 'shared' },
    spec: { target: { name: `${seed.name}-secret`, template }, data },
  };
}

function postgresCluster({ seed: { name } }: StormApp): Manifest {
  return {
    apiVersion: 'postgresql.cnpg.io/v1',
    kind: 'Cluster',
    metadata: { name, namespace: 'media' },
    spec: {
      instances: 1,
      managed: { roles: [{ name, login: true, passwordSecret: { name: `${name}-secret` } }] },
    },
  };
}

function databaseStore(): Manifest {
  const kv = seedHomelab().objects.find(({ kind }) => kind === 'ClusterSecretStore');
  const vault = valueAt(kv, 'spec', 'provider', 'vault') as object;
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ClusterSecretStore',
    metadata: { name: 'vault-database', labels: kv?.metadata.labels ?? {} },
    spec: { provider: { vault: { ...vault, path: 'database', version: 'v1' } } },
  };
}
