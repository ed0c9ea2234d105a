/** Applies and prunes single objects as kustomize-controller does. */

import {
  isObject,
  type JsonObject,
  type KubeObject,
  type Manifest,
  objectsAt,
  sameJson,
} from '../api/kube-object.ts';
import type { ObjectApi } from '../api/object-api.ts';
import { mergeKeys } from '../api/patches.ts';
import { type ResourceType, resourceTypes } from '../api/resource-types.ts';
import { fluxCaller } from './reconcile.ts';

/** Returns the inventory ID: `<namespace>_<name>_<group>_<kind>`. */
export function idOf(manifest: Manifest): string {
  const { kind, apiVersion, metadata } = manifest;
  const type = typeOf(manifest);
  const namespace = type?.namespaced === false ? '' : (metadata.namespace ?? 'default');
  const group = apiVersion.includes('/') ? apiVersion.replace(/\/.*$/, '') : '';
  return `${namespace}_${(metadata.name ?? '').replaceAll(':', '__')}_${group}_${kind}`;
}

export function prune(api: ObjectApi, id: string, manifest: Manifest | undefined): void {
  const type = manifest === undefined ? undefined : typeOf(manifest);
  const [namespace = ''] = id.split('_');
  const name = manifest?.metadata.name ?? '';
  if (
    type === undefined ||
    api.store.get(type.kind, namespace === '' ? undefined : namespace, name) === undefined
  )
    return;
  api.remove(type, { namespace: namespace === '' ? undefined : namespace, name }, {}, { caller: fluxCaller });
}

/**
 * Returns a manifest's type if the mock serves it. Other kinds, such as chart sources, count as applied but aren't
 * created.
 */
function typeOf({ kind, apiVersion }: Manifest): ResourceType | undefined {
  const group = apiVersion.includes('/') ? apiVersion.replace(/\/.*$/, '') : '';
  return resourceTypes.find((type) => type.kind === kind && type.group === group);
}

/**
 * Creates an object, or updates the fields that its manifest contains. Other fields are kept, unless they were
 * removed from the manifest. Throws API server errors.
 */
export function applyManifest(api: ObjectApi, manifest: Manifest, before: Manifest | undefined): void {
  const type = typeOf(manifest);
  if (type === undefined) return;
  const { name = '' } = manifest.metadata;
  const namespace = type.namespaced ? (manifest.metadata.namespace ?? 'default') : undefined;
  const options = { caller: fluxCaller };
  const applied = { ...manifest, metadata: { ...manifest.metadata, managedFields: [ownershipOf(manifest)] } };
  if (api.store.get(type.kind, namespace, name) === undefined) {
    api.create(type, namespace, applied, options);
    return;
  }
  api.patch(type, { namespace, name }, (current) => merge(type, current, applied, before), options);
}

/** Returns the managedFields entry that server-side apply would record for the spec. */
function ownershipOf({ apiVersion, spec }: Manifest): JsonObject {
  const fields = Object.keys(isObject(spec) ? spec : {}).map((field) => [`f:${field}`, {}] as const);
  return {
    manager: 'kustomize-controller',
    operation: 'Apply',
    apiVersion,
    fieldsType: 'FieldsV1',
    fieldsV1: { 'f:spec': Object.fromEntries(fields) },
  };
}

function merge(
  { custom }: ResourceType,
  current: KubeObject,
  next: Manifest,
  before: Manifest | undefined,
): Manifest {
  return mergeFields(
    current as unknown as JsonObject,
    next as unknown as JsonObject,
    before,
    custom ? {} : mergeKeys,
  ) as unknown as Manifest;
}

type MergeKeys = typeof mergeKeys;

function mergeFields(current: JsonObject, next: JsonObject, before: unknown, keys: MergeKeys): JsonObject {
  const old = isObject(before) ? before : {};
  const kept = Object.entries(current).filter(([key]) => key in next || !(key in old));
  const set = Object.entries(next).map(([key, value]) => {
    const now = current[key];
    let merged = isObject(value) && isObject(now) ? mergeFields(now, value, old[key], keys) : value;
    const by = keys[key];
    if (by !== undefined && Array.isArray(value))
      merged = mergeItems(objectsAt(now), objectsAt(value), objectsAt(old[key]), by);
    return [key, sameJson(merged, now) ? (now ?? merged) : merged] as const;
  });
  return Object.fromEntries([...kept, ...set]);
}

/** A list such as `env` keeps the items of other managers, so Flux doesn't revert Reloader's variable. */
function mergeItems(
  current: readonly JsonObject[],
  next: readonly JsonObject[],
  before: readonly JsonObject[],
  by: string,
): readonly JsonObject[] {
  const find = (list: readonly JsonObject[], item: JsonObject): JsonObject | undefined =>
    list.find((each) => each[by] === item[by]);
  return [
    ...next.map((item) => mergeFields(find(current, item) ?? {}, item, find(before, item), mergeKeys)),
    ...current.filter((item) => find([...next, ...before], item) === undefined),
  ];
}
