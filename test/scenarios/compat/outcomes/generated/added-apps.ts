/* Ordinary things that the playground's homelab lacks, such as a second store and layered `envFrom`. */
import {
  type JsonObject,
  type Manifest,
  valueAt,
} from '../../../../../playground/kubernetes/api/kube-object.ts';
import { seedHomelab } from '../../../../../playground/kubernetes/seed.ts';
import type { VaultSeed } from '../../../../../playground/vault/seed.ts';

interface AddedSecret {
  readonly target: string;
  /** Each key with its location. */
  readonly keys: Readonly<Record<string, string>>;
  readonly trait: string;
  /** Default: the target. */
  readonly path?: string;
  /** Default: `vault`. */
  readonly store?: string;
}

export const addedSecrets: readonly AddedSecret[] = [
  { target: 'shop/mail', keys: { SMTP_PASSWORD: 'vault-only' }, trait: 'layered envFrom' },
  {
    target: 'shop/billing',
    keys: { SMTP_PASSWORD: 'vault-only', SESSION_KEY: 'vault-only' },
    trait: 'plain',
  },
  { target: 'wiki/wiki', keys: { API_TOKEN: 'vault-only', SESSION_KEY: 'vault-only' }, trait: 'env entry' },
  {
    target: 'finance/ledger',
    keys: { API_TOKEN: 'vault-only', BANK_TOKEN: 'external' },
    trait: 'second store',
    store: 'finance',
  },
  {
    target: 'forum/forum',
    keys: { API_TOKEN: 'vault-only' },
    trait: 'folder named like its mount',
    path: 'kv/forum',
  },
  {
    target: 'git/gitea',
    keys: { GITEA_ADMIN_PASSWORD: 'unclassified', ENCRYPTION_KEY: 'unclassified' },
    trait: 'encryption key',
  },
  { target: 'notes/db', keys: { POSTGRES_PASSWORD: 'shared' }, trait: 'database server' },
];

export const envFrom = (...names: readonly string[]): JsonObject => ({
  envFrom: names.map((name) => ({ secretRef: { name: `${name}-secret` } })),
});

const containers: Readonly<Record<string, JsonObject>> = {
  'shop/web': envFrom('mail'),
  // It has its own mail account.
  'shop/billing': envFrom('mail', 'billing'),
  'wiki/wiki': envFrom('wiki'),
  'wiki/preview': { ...envFrom('wiki'), env: [{ name: 'API_TOKEN', value: 'disabled' }] },
  'finance/ledger': envFrom('ledger'),
  'forum/forum': envFrom('forum'),
  'git/gitea': { ...envFrom('gitea'), image: 'docker.io/gitea/gitea:1.24.6' },
  'notes/db': { ...envFrom('db'), image: 'docker.io/library/postgres:18.1' },
  'notes/web': envFrom('db'),
};

export const addedVaultSeed: VaultSeed = addedSecrets.map(({ target, path = target, keys }) => {
  const locations = Object.entries(keys).filter(([, location]) => location !== 'unclassified');
  return {
    path,
    keys: Object.fromEntries(Object.keys(keys).map((key) => [key, 'password'])),
    version: 2,
    ...(locations.length > 0 && {
      custom: { 'chatelaine-locations': locations.map((entry) => entry.join('=')).join(',') },
    }),
  };
});

export const addedExternalSecrets: readonly Manifest[] = addedSecrets.map(({ target, path, keys, store }) =>
  externalSecretOf(target, Object.keys(keys), path, store),
);

export function externalSecretOf(
  target: string,
  keys: readonly string[],
  path = target,
  store = 'vault',
): Manifest {
  const metadata = metadataOf(target);
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata,
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: store },
      target: { name: `${metadata.name}-secret` },
      data: keys.map((property) => ({
        secretKey: property,
        remoteRef: { key: `kv/data/${path}`, property },
      })),
    },
  };
}

export function addedObjects(): readonly Manifest[] {
  const store = seedHomelab().objects.find(({ kind }) => kind === 'ClusterSecretStore');
  return [
    {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ClusterSecretStore',
      metadata: { name: 'finance' },
      spec: valueAt(store, 'spec'),
    },
    ...addedExternalSecrets,
    ...Object.entries(containers).map(([name, container]) => deploymentOf(name, container)),
  ];
}

export function deploymentOf(fullName: string, container: JsonObject): Manifest {
  const metadata = metadataOf(fullName);
  const labels = { app: metadata.name };
  const readinessProbe = { httpGet: { path: '/', port: 8080 } };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: {
      replicas: 1,
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: { containers: [{ name: 'app', image: 'example.org/app:1', readinessProbe, ...container }] },
      },
    },
  };
}

function metadataOf(fullName: string): { readonly namespace: string; readonly name: string } {
  const [namespace = '', name = ''] = fullName.split('/');
  return { namespace, name };
}
