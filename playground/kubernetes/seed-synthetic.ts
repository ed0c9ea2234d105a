/** Generates large numbers of ExternalSecrets for load tests. */

import type { JsonObject, KubeObject, Manifest } from './api/kube-object.ts';
import { dataHash, syncedVersion } from './external-secrets/hashes.ts';
import type { KubernetesSeed } from './stand-in.ts';

const namespaces = 50;

/** The path that the nth synthetic ExternalSecret reads: `synthetic/app-00042`. */
export function syntheticPath(index: number): string {
  return `synthetic/app-${String(index).padStart(5, '0')}`;
}

/**
 * Returns `count` ExternalSecrets with their Secrets. They are already synced, so Vault isn't read until something
 * changes. They are as large as real ones, including fields that the bot ignores. The store isn't included.
 */
export function seedSynthetic(count: number, now: Date = new Date()): KubernetesSeed {
  const objects: Manifest[] = [];
  for (let index = 0; index < count; index += 1) objects.push(...synthetic(index, now));
  return { objects };
}

/** Returns a Deployment with one pod, which names both keys, for each of the first `count` synthetic ExternalSecrets. */
export function syntheticWorkloads(count: number): readonly Manifest[] {
  return Array.from({ length: count }, (_, index) => {
    const { namespace, name } = placeOf(index);
    const labels = { 'app.kubernetes.io/name': name };
    const container = {
      name: 'app',
      image: 'registry.example.com/synthetic:1.0.0',
      env: ['password', 'api-key'].map((key) => ({
        name: key.toUpperCase().replace('-', '_'),
        valueFrom: { secretKeyRef: { name: `${name}-secret`, key } },
      })),
      readinessProbe: { httpGet: { path: '/', port: 8080 } },
    };
    return {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name, namespace, labels },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [container] } },
      },
    };
  });
}

function placeOf(index: number): { readonly namespace: string; readonly name: string } {
  return {
    namespace: `synthetic-${String(index % namespaces).padStart(2, '0')}`,
    name: syntheticPath(index).replace('synthetic/', ''),
  };
}

function synthetic(index: number, now: Date): readonly Manifest[] {
  const path = syntheticPath(index);
  const { namespace, name } = placeOf(index);
  const at = `${now.toISOString().slice(0, 19)}Z`;
  const labels = {
    'app.kubernetes.io/name': name,
    'kustomize.toolkit.fluxcd.io/name': name,
    'kustomize.toolkit.fluxcd.io/namespace': 'flux-system',
  };
  const metadata = {
    name,
    namespace,
    labels,
    finalizers: ['externalsecrets.external-secrets.io/externalsecret-cleanup'],
    managedFields: managedFields(at),
  };
  const externalSecret = {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata,
    spec: specOf(name, path),
  };
  const syncedResourceVersion = syncedVersion({
    ...externalSecret,
    metadata: { ...metadata, generation: 1 },
  } as unknown as KubeObject);
  const condition = {
    type: 'Ready',
    status: 'True',
    reason: 'SecretSynced',
    message: 'secret synced',
    lastTransitionTime: at,
  };
  const status = {
    binding: { name: `${name}-secret` },
    conditions: [condition],
    refreshTime: at,
    syncedResourceVersion,
  };
  return [{ ...externalSecret, status }, secretOf(namespace, name)];
}

function specOf(name: string, path: string): JsonObject {
  return {
    refreshInterval: '1h0m0s',
    secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
    target: { name: `${name}-secret` },
    data: ['password', 'api-key'].map((property) => ({
      secretKey: property,
      remoteRef: { key: `kv/data/${path}`, property },
    })),
  };
}

function secretOf(namespace: string, name: string): Manifest {
  const data = { password: 'c3ludGhldGlj', 'api-key': 'c3ludGhldGlj' };
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      name: `${name}-secret`,
      namespace,
      labels: { 'reconcile.external-secrets.io/managed': 'true' },
      annotations: { 'reconcile.external-secrets.io/data-hash': dataHash(data) },
    },
    data,
  };
}

/** Returns managedFields of a realistic size. A client that lists thousands of objects should discard them. */
function managedFields(time: string): readonly JsonObject[] {
  const own = { 'f:data': {}, 'f:refreshInterval': {}, 'f:secretStoreRef': { 'f:kind': {}, 'f:name': {} } };
  const common = { apiVersion: 'external-secrets.io/v1', fieldsType: 'FieldsV1', time };
  const labels = { 'f:labels': { 'f:kustomize.toolkit.fluxcd.io/name': {} } };
  const status = { 'f:status': { 'f:binding': {}, 'f:conditions': {}, 'f:refreshTime': {} } };
  return [
    {
      ...common,
      manager: 'kustomize-controller',
      operation: 'Apply',
      fieldsV1: { 'f:metadata': labels, 'f:spec': own },
    },
    { ...common, manager: 'external-secrets', operation: 'Update', subresource: 'status', fieldsV1: status },
  ];
}
