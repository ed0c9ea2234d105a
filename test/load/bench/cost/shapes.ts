/** The clusters on which costs are measured. */

import { gitHostSeed } from '../../../../playground/git-host/seed.ts';
import { homelabs } from '../../../../playground/homelabs.ts';
import type { JsonObject, Manifest } from '../../../../playground/kubernetes/api/kube-object.ts';
import { homelab, type SeedSecret } from '../../../../playground/vault/seed.ts';
import type { WorldOptions } from '../../../../playground/world.ts';
import { appName, deployment } from '../seed-rotations.ts';

export type Shape = Pick<WorldOptions, 'seed' | 'vaultSeed'>;

type Part = Manifest | SeedSecret;

function besideHomelab(parts: readonly Part[]): Shape {
  const objects = parts.filter((each): each is Manifest => 'kind' in each);
  const namespaces = [...new Set(objects.map(({ metadata }) => metadata.namespace))].map(
    (name): Manifest => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } }),
  );
  const own = homelabs.flux.objects(`https://github.com/${gitHostSeed.repository}`);
  return {
    seed: { objects: [...own, ...namespaces, ...objects] },
    vaultSeed: [...homelab, ...parts.filter((each): each is SeedSecret => !('kind' in each))],
  };
}

function times<T>(count: number, make: (index: number) => readonly T[]): readonly T[] {
  return Array.from({ length: count }, (_, index) => make(index)).flat();
}

function stored(path: string, keys: readonly string[], version = 1): SeedSecret {
  const custom = { 'chatelaine-locations': keys.map((key) => `${key}=vault-only`).join(',') };
  return { path, keys: Object.fromEntries(keys.map((key) => [key, 'hex'])), version, custom };
}

function reads(path: string, keys: readonly string[]): readonly JsonObject[] {
  return keys.map((key) => ({ secretKey: key, remoteRef: { key: path, property: key } }));
}

function externalSecret(namespace: string, name: string, spec: JsonObject): Manifest {
  const secretStoreRef = { kind: 'ClusterSecretStore', name: 'vault' };
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { namespace, name },
    spec: { refreshInterval: '1h', secretStoreRef, target: { name: `${name}-secret` }, ...spec },
  };
}

/** Apps in the namespace `bench`, each with one path, one key and one pod. */
export function plainApps(count: number): Shape {
  return besideHomelab(
    times<Part>(count, (index) => {
      const name = appName(index);
      return [
        stored(`bench/${name}`, ['api-key'], 3),
        externalSecret('bench', name, { data: reads(`bench/${name}`, ['api-key']) }),
        deployment('bench', name, 1),
      ];
    }),
  );
}

/** For each size, the app `wide-SIZE/app`, which reads that many keys of one path. They have no location. */
export function widePaths(sizes: readonly number[]): Shape {
  return besideHomelab(
    sizes.flatMap((size): readonly Part[] => {
      const [namespace, keys] = [`wide-${size}`, times(size, (index) => [`ITEM_${index}`])];
      return [
        { ...stored(`${namespace}/app`, keys), custom: {} },
        externalSecret(namespace, 'app', { data: reads(`${namespace}/app`, keys) }),
        deployment(namespace, 'app', 1),
      ];
    }),
  );
}

/** Each app has two ExternalSecrets, two paths, a path that five apps share, and two pods. */
export function teams(apps: number, namespaces: number): Shape {
  return besideHomelab(
    times<Part>(apps, (index) => {
      const [namespace, name] = [`team-${index % namespaces}`, appName(index)];
      const [path, group] = [`${namespace}/${name}`, `shared/group-${Math.floor(index / 5)}`];
      const keys = ['API_TOKEN', 'WEBHOOK_TOKEN', 'METRICS_TOKEN', 'SYNC_TOKEN'];
      const workload = deployment(namespace, name, 2);
      workload['spec'].template.spec.containers[0].envFrom.push({
        secretRef: { name: `${name}-cache-secret` },
      });
      return [
        stored(path, keys, 2),
        stored(`${path}-cache`, ['CACHE_TOKEN', 'QUEUE_TOKEN']),
        ...(index % 5 === 0 ? [stored(group, ['PEER_TOKEN'])] : []),
        externalSecret(namespace, name, { data: reads(path, keys) }),
        externalSecret(namespace, `${name}-cache`, {
          dataFrom: [{ extract: { key: `${path}-cache` } }],
          data: reads(group, ['PEER_TOKEN']),
        }),
        workload,
      ];
    }),
  );
}

/** In `unevenApps`, every fifth app is in the namespace `large`, and the others are in namespaces of eight. */
export function unevenApp(index: number): string {
  return `${index % 5 === 4 ? 'large' : `small-${Math.floor(index / 10)}`}/${appName(index)}`;
}

/** The ExternalSecrets take turns to name their keys, to take the whole path, and to use a template. */
export function unevenApps(count: number): Shape {
  return besideHomelab(
    times<Part>(count, (index) => {
      const path = unevenApp(index);
      const [namespace = '', name = ''] = path.split('/');
      const keys = ['API_TOKEN', 'WEBHOOK_TOKEN'];
      const template = { data: { API: '{{ .API_TOKEN }}', WEBHOOK: '{{ .WEBHOOK_TOKEN }}' } };
      const specs: readonly JsonObject[] = [
        { data: reads(path, keys) },
        { dataFrom: [{ extract: { key: path } }] },
        { data: reads(path, keys), target: { name: `${name}-secret`, template } },
      ];
      return [
        stored(path, keys, 2),
        externalSecret(namespace, name, specs[index % 3] ?? {}),
        deployment(namespace, name, 1),
      ];
    }),
  );
}
