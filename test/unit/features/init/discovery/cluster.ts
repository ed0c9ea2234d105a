/** Builds small clusters, and runs the discovery on them through a stand-in for the API server's lists. */

import type { ApiRequest, Send } from '../../../../../src/adapters/clients/kubernetes/request.ts';
import { ownTopology, type readTopology } from '../../../../../src/adapters/topology/topology.ts';
import type { VaultStore } from '../../../../../src/core/ports/survey.ts';
import { discoverKeys } from '../../../../../src/features/init/discover-keys.ts';
import type { Discovered } from '../../../../../src/features/init/discovery/discover.ts';
import type { KeyFinding } from '../../../../../src/features/init/discovery/finding.ts';

export interface Manifest {
  readonly kind: string;
  readonly metadata: object;
  readonly [field: string]: unknown;
}

/** `name` is `NAMESPACE/NAME`. */
export function manifest(kind: string, name: string, fields: object): Manifest {
  const [namespace, own] = name.split('/');
  return {
    kind,
    metadata: { namespace, name: own, uid: name, resourceVersion: '1', generation: 1 },
    ...fields,
  };
}

const now = Date.parse('2026-01-01T12:00:00Z');

export const synced = {
  conditions: [{ type: 'Ready', status: 'True' }],
  syncedResourceVersion: '1-abc',
  refreshTime: '2026-01-01T11:00:00Z',
};

/** Reads these keys of the path that has the ExternalSecret's name. */
export function secret(
  name: string,
  keys: readonly string[],
  spec: object = {},
  status: object = synced,
): Manifest {
  const data = keys.map((key) => ({ secretKey: key, remoteRef: { key: name, property: key } }));
  const secretStoreRef = { kind: 'ClusterSecretStore', name: 'vault' };
  return manifest('ExternalSecret', name, { spec: { secretStoreRef, data, ...spec }, status });
}

/** A value of the form `SECRET#KEY` comes from that Secret. */
export function container(
  image: string,
  variables: Readonly<Record<string, string>>,
  more: object = {},
): object {
  const env = Object.entries(variables).map(([name, value]) => {
    const [, from, key] = /^([\w-]+)#([\w-]+)$/.exec(value) ?? [];
    return key === undefined ? { name, value } : { name, valueFrom: { secretKeyRef: { name: from, key } } };
  });
  return { name: 'main', image, env, ...more };
}

export function workload(name: string, main: object, pod: object = {}): Manifest {
  const template = {
    metadata: { labels: { app: name.split('/')[1] } },
    spec: { containers: [main], ...pod },
  };
  return manifest('Deployment', name, { spec: { template } });
}

/** `ports` maps each port to its target. */
export function service(
  name: string,
  app: string,
  ports: Record<number, number | string>,
  spec: object = {},
): Manifest {
  const list = Object.entries(ports).map(([port, targetPort]) => ({ port: Number(port), targetPort }));
  return manifest('Service', name, { spec: { selector: { app }, ports: list, ...spec } });
}

const store = {
  server: 'https://vault.example',
  vaultNamespace: '',
  mount: 'kv',
  version: 'v2',
  reads: [],
} as const;

export const stores: readonly VaultStore[] = [
  { ...store, kind: 'ClusterSecretStore', name: 'vault' },
  { ...store, kind: 'SecretStore', name: 'own', namespace: 'shop' as VaultStore['namespace'] },
];

/** `onRequest` may throw. */
export function listing(objects: readonly Manifest[], onRequest?: (request: ApiRequest) => void): Send {
  const byKind = Map.groupBy(objects, ({ kind }) => kind);
  return async (request) => {
    onRequest?.(request);
    return { metadata: { resourceVersion: '1' }, items: byKind.get(request.where.kind) ?? [] };
  };
}

type DiscoveryOptions = Partial<Parameters<typeof readTopology>[1] & { readonly folder: string }>;

export function discoverWith(
  send: Send,
  { folder, listKeys, ...options }: DiscoveryOptions = {},
): Promise<Discovered> {
  const call = { signal: new AbortController().signal, requestId: 'test' };
  return discoverKeys(ownTopology(send, { stores, now, ...options }, folder), listKeys, call);
}

export async function findingsIn(
  objects: readonly Manifest[],
  options?: DiscoveryOptions,
): Promise<readonly KeyFinding[]> {
  return (await discoverWith(listing(objects), options)).findings;
}

/** Returns the finding for the key `password`. */
export async function findingIn(
  objects: readonly Manifest[],
  options?: Partial<DiscoveryOptions>,
): Promise<KeyFinding> {
  const found = (await findingsIn(objects, options)).find(({ key }) => key === 'password');
  if (found === undefined) throw new Error('the key wasn’t found');
  return found;
}

export const postgres = [
  workload('data/sql', container('postgres:16', { POSTGRES_USER: 'boss' })),
  service('data/sql', 'sql', { 5432: 5432 }),
];

/** An app whose password is the key `password`. */
export function client(variables: Readonly<Record<string, string>>, name = 'shop/shop'): readonly Manifest[] {
  return [secret(name, ['password']), workload(name, container('example.org/app:1', variables))];
}

export const databaseLogin = {
  DB_HOST: 'sql.data',
  DB_NAME: 'books',
  DB_USER: 'shop',
  DB_PASSWORD: 'shop#password',
};
