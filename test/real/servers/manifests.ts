/** Loads manifests into a test cluster. */

import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import { z } from 'zod';
import type { Api } from './api.ts';
import { until } from './until.ts';

/** The subset of kustomize that our manifests use. Any other field is rejected, not ignored. */
const Kustomization = z.strictObject({
  apiVersion: z.literal('kustomize.config.k8s.io/v1beta1'),
  kind: z.literal('Kustomization'),
  resources: z.array(z.string()),
});

const Manifest = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.looseObject({ name: z.string(), namespace: z.string().optional() }),
});
export type Manifest = z.infer<typeof Manifest>;

const Crd = Manifest.extend({
  spec: z.looseObject({
    group: z.string(),
    names: z.looseObject({ kind: z.string() }),
    versions: z.array(z.looseObject({ name: z.string(), served: z.boolean(), storage: z.boolean() })),
  }),
});
type Crd = z.infer<typeof Crd>;

const ResourceList = z.object({
  resources: z.array(z.object({ name: z.string(), kind: z.string(), namespaced: z.boolean() })),
});

/** The objects of a YAML file, or of a folder with a kustomization.yaml, in order. */
export async function readManifests(path: string): Promise<readonly Manifest[]> {
  if ((await stat(path)).isDirectory()) {
    const text = await readFile(join(path, 'kustomization.yaml'), 'utf8');
    const { resources } = Kustomization.parse(parse(text));
    return (await Promise.all(resources.map((resource) => readManifests(join(path, resource))))).flat();
  }
  return parseManifests(await readFile(path, 'utf8'));
}

/** The objects of a YAML text, in order. */
export function parseManifests(text: string): readonly Manifest[] {
  return [...parseAllDocuments(text)]
    .map((document): unknown => document.toJS())
    .filter((object) => object !== null)
    .map((object) => Manifest.parse(object));
}

/**
 * Applies objects with server-side apply, as Flux does: namespaces, then ServiceAccounts, then the rest in parallel. The
 * objects are sent unchanged, because client-node's typed models drop unknown fields, such as a CRD's
 * `x-kubernetes-preserve-unknown-fields`.
 */
export async function applyManifests(api: Api, objects: readonly Manifest[]): Promise<void> {
  const pathOf = pathFinder(api);
  const apply = async (object: Manifest): Promise<void> => {
    const path = `${await pathOf(object)}?fieldManager=kustomize-controller&force=true`;
    const { status, body } = await api.patch('apply', path, object);
    if (status >= 300) {
      throw new Error(`applying ${object.kind} ${object.metadata.name}: ${status} ${body?.message ?? body}`);
    }
  };
  // Kubernetes deletes a token Secret whose ServiceAccount doesn't exist yet. Helm installs ServiceAccounts first too.
  const firstKinds: readonly string[] = ['Namespace', 'ServiceAccount'];
  for (const kind of firstKinds) await Promise.all(objects.filter((each) => each.kind === kind).map(apply));
  await Promise.all(objects.filter(({ kind }) => !firstKinds.includes(kind)).map(apply));
}

/** Applies the CRDs in a file, after passing its text through `change`, and waits until their kinds are served. */
export async function applyCrds(
  api: Api,
  path: string,
  change: (text: string) => string = (text) => text,
): Promise<void> {
  const reading = crdsOf.get(path) ?? readCrds(path, change);
  crdsOf.set(path, reading);
  const crds = await reading;
  await applyManifests(api, crds);
  // A CRD is Established a moment before discovery lists its kind, and only then can an object be applied.
  const kinds = crds.flatMap(({ spec: { group, names, versions } }) =>
    versions.filter(({ served }) => served).map(({ name }) => ({ of: `/apis/${group}/${name}`, ...names })),
  );
  const areServed = async (of: string): Promise<boolean> => {
    const { resources } = ResourceList.parse(await api.need('GET', of));
    return kinds.every((each) => each.of !== of || resources.some(({ kind }) => kind === each.kind));
  };
  const groups = [...new Set(kinds.map(({ of }) => of))];
  await Promise.all(groups.map((of) => until(() => areServed(of), { what: `all kinds of ${of}` })));
}

/** Caches the parsed CRDs by file, because they are large and every cluster needs them. */
const crdsOf = new Map<string, Promise<readonly Crd[]>>();

/**
 * Drops the descriptions, and versions that are neither served nor stored. They make up most of the text, and the API
 * server would process it all.
 */
async function readCrds(path: string, change: (text: string) => string): Promise<readonly Crd[]> {
  const crds = parseManifests(change(await readFile(path, 'utf8'))).map((crd) => Crd.parse(crd));
  return crds.map((crd) => {
    const versions = crd.spec.versions.filter(({ served, storage }) => served || storage);
    return {
      ...crd,
      spec: { ...crd.spec, versions: JSON.parse(JSON.stringify(versions, withoutDescription)) },
    };
  });
}

/** A field that is itself named `description` has a schema as its value, and stays. */
function withoutDescription(key: string, value: unknown): unknown {
  return key === 'description' && typeof value === 'string' ? undefined : value;
}

/** Returns a function that finds an object's API path. It runs discovery once per API group. */
function pathFinder(api: Api): (object: Manifest) => Promise<string> {
  const groups = new Map<string, Promise<z.infer<typeof ResourceList>>>();
  return async ({ apiVersion, kind, metadata }) => {
    const base = apiVersion.includes('/') ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
    const list = groups.get(base) ?? api.need('GET', base).then((body) => ResourceList.parse(body));
    groups.set(base, list);
    const found = (await list).resources.find((each) => each.kind === kind && !each.name.includes('/'));
    if (!found) throw new Error(`applying ${kind} ${metadata.name}: ${apiVersion} has no such kind`);
    const namespace = found.namespaced ? `/namespaces/${metadata.namespace ?? 'default'}` : '';
    return `${base}${namespace}/${found.name}/${metadata.name}`;
  };
}
