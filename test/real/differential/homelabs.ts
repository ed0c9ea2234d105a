/** Applies the ExternalSecrets of generated homelabs to a cluster, and reads what External Secrets makes of them. */

import { isDeepStrictEqual } from 'node:util';
import pLimit from 'p-limit';
import { contentsOf } from '../../scenarios/homelabs/generate/contents.ts';
import { type Contents, combine, type Manifest } from '../../scenarios/homelabs/generate/objects.ts';
import type { Homelab } from '../../scenarios/homelabs/generate/variants.ts';
import type { Answer } from '../servers/api.ts';
import { until } from '../servers/until.ts';
import { group, isSynced, need, type Servers } from './run-rounds.ts';

export type Cluster = Pick<Servers, 'api' | 'vault'>;

type Body = Answer['body'];

const roots: Readonly<Record<string, string>> = { Secret: '/api/v1', ExternalSecret: group };

const collectionOf = ({ kind, metadata }: Manifest): string =>
  `${roots[kind]}/namespaces/${metadata.namespace}/${kind.toLowerCase()}s`;

const pathOf = (object: Manifest): string => `${collectionOf(object)}/${object.metadata.name}`;

/** Leaves out the workloads. */
export function secretsOf(homelabs: readonly Homelab[], stage: 'before' | 'after'): Contents {
  const { objects, vault } = combine(homelabs.map((each) => contentsOf(each, stage)));
  return { objects: [...byPath(objects.filter(({ kind }) => kind in roots)).values()], vault };
}

function byPath(objects: readonly Manifest[]): ReadonlyMap<string, Manifest> {
  return new Map(objects.map((each) => [pathOf(each), each]));
}

/** Makes the changes from `old` to `wanted`, and has every ExternalSecret sync. */
export async function applyChanges({ api, vault }: Cluster, old: Contents, wanted: Contents): Promise<void> {
  const limit = pLimit(8);
  const changed = Object.entries(wanted.vault).filter(
    ([path, data]) => !isDeepStrictEqual(data, old.vault[path]),
  );
  await limit.map(changed, ([path, data]) =>
    need(vault('POST', `kv/data/${path}`, { options: { cas: path in old.vault ? 1 : 0 }, data })),
  );
  await limit.map(new Set(wanted.objects.map(({ metadata }) => metadata.namespace)), (name) =>
    api.call('POST', '/api/v1/namespaces', { apiVersion: 'v1', kind: 'Namespace', metadata: { name } }),
  );
  const [before, after] = [byPath(old.objects), byPath(wanted.objects)];
  const apply = async (object: Manifest): Promise<unknown> => {
    const path = pathOf(object);
    if (!before.has(path)) return api.need('POST', collectionOf(object), object);
    if (object.kind === 'Secret') return undefined;
    const replace = async (): Promise<unknown> => {
      const current = await api.need('GET', path);
      const metadata = { ...current.metadata, annotations: { 'force-sync': 'again' } };
      return api.need('PUT', path, { ...current, metadata, spec: object['spec'] });
    };
    return until(replace, { what: `an update of ${path} without a conflict` });
  };
  for (const kind of Object.keys(roots))
    await limit.map(
      wanted.objects.filter((each) => each.kind === kind),
      apply,
    );
  await limit.map(
    [...before.keys()].filter((path) => !after.has(path)),
    (path) => api.need('DELETE', path),
  );
}

/** The readiness of each ExternalSecret and the values of each Secret in these homelabs, by kind and name. */
export async function readResults(
  { api }: Cluster,
  homelabs: readonly Homelab[],
): Promise<Record<string, unknown>> {
  const list = async (kind: string, describe: (object: Body) => unknown) =>
    (await api.need('GET', `${roots[kind]}/${kind.toLowerCase()}s`)).items
      .filter(({ metadata }: Body) =>
        homelabs.some(({ namespace }) => metadata.namespace.startsWith(namespace)),
      )
      .map((each: Body) => [`${kind} ${each.metadata.namespace}/${each.metadata.name}`, describe(each)]);
  return Object.fromEntries([
    ...(await list('ExternalSecret', readinessOf)),
    ...(await list('Secret', valuesOf)),
  ]);
}

export const pending = 'pending';

function readinessOf(object: Body): string {
  const { status, reason, message } = object.status?.conditions?.[0] ?? {};
  return status === 'False' || isSynced(object) ? `${status} ${reason}: ${message}` : pending;
}

function valuesOf({ data = {} }: Body): object {
  return Object.fromEntries(Object.entries<string>(data).map(([key, value]) => [key, atob(value)]));
}
