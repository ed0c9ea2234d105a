/* Apps for which `init` finds a complete login check. */
import type { Manifest } from '../../../../../../playground/kubernetes/api/kube-object.ts';
import type { VaultSeed } from '../../../../../../playground/vault/seed.ts';
import { deploymentOf, envFrom, externalSecretOf } from '../added-apps.ts';

const database = {
  DB_HOST: 'db.example.org',
  DB_PORT: '5432',
  DB_TYPE: 'postgres',
  PGSSLMODE: 'disable',
  DB_NAME: 'web',
  DB_USER: 'web',
};

export const checkableVaultSeed: VaultSeed = [
  { path: 'shop/web', keys: { DB_PASSWORD: 'password' }, version: 1 },
  { path: 'shop/sonarr', keys: { SONARR__AUTH__APIKEY: 'hex' }, version: 1 },
];

/** One check has a user name and a host outside the cluster. The other only names a Service. */
export const checkableObjects: readonly Manifest[] = [
  ...checkableVaultSeed.map(({ path, keys }) => externalSecretOf(path, Object.keys(keys))),
  deploymentOf('shop/web', {
    ...envFrom('web'),
    env: Object.entries(database).map(([name, value]) => ({ name, value })),
  }),
  deploymentOf('shop/sonarr', { ...envFrom('sonarr'), image: 'ghcr.io/home-operations/sonarr:4.0.15' }),
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { namespace: 'shop', name: 'sonarr' },
    spec: { selector: { app: 'sonarr' }, ports: [{ name: 'http', port: 8989 }] },
  },
];
