/** Implements the patch formats of the Kubernetes API. */

import { parse } from 'yaml';
import { isObject, type Json, type KubeObject, type Manifest } from './kube-object.ts';
import type { ResourceType } from './resource-types.ts';
import { badRequest, StatusError } from './status-errors.ts';

const merge = 'application/merge-patch+json';
const strategic = 'application/strategic-merge-patch+json';
const apply = 'application/apply-patch+yaml';

/**
 * Turns the body of a PATCH into a function that changes an object, according to the content type. Throws
 * UnsupportedMediaType (custom resources have no strategic merge) and BadRequest. A server-side apply is treated as a
 * merge patch, because the mock doesn't track which manager owns each field.
 */
export function readPatch(
  type: ResourceType,
  contentType: string,
  body: string,
): (current: KubeObject) => Manifest {
  const media = contentType.split(';')[0]?.trim() ?? '';
  const accepted = type.custom ? [merge, apply] : [merge, strategic, apply];
  if (!accepted.includes(media)) {
    const message = `the body of the request was in an unknown format - accepted media types include: ${accepted.join(', ')}`;
    throw new StatusError(415, 'UnsupportedMediaType', message);
  }
  const patch = readBody(media, body);
  if (!isObject(patch)) {
    throw badRequest(
      'error decoding patch: json: cannot unmarshal array into Go value of type map[string]interface {}',
    );
  }
  if (media === strategic) return (current) => asManifest(strategicMergePatch(asJson(current), patch));
  return (current) => asManifest(mergePatch(asJson(current), patch));
}

function readBody(media: string, body: string): unknown {
  try {
    return media === apply ? (parse(body) as unknown) : JSON.parse(body);
  } catch {
    throw badRequest('error decoding patch: invalid JSON');
  }
}

function asJson(object: KubeObject): Json {
  return object as unknown as Json;
}

function asManifest(value: Json): Manifest {
  if (isObject(value) && isObject(value['metadata'])) return value as unknown as Manifest;
  throw badRequest('the patch leaves no object');
}

/** RFC 7386: null removes a key, objects are merged, anything else is replaced. */
export function mergePatch(target: Json | undefined, patch: Json): Json {
  if (!isObject(patch)) return patch;
  const result: Record<string, Json> = isObject(target) ? { ...target } : {};
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete result[key];
    else result[key] = mergePatch(result[key], value);
  }
  return result;
}

/** The lists in workloads that a strategic merge patch merges by a key. */
export const mergeKeys: Readonly<Record<string, string>> = {
  containers: 'name',
  initContainers: 'name',
  env: 'name',
  volumes: 'name',
  volumeMounts: 'mountPath',
  imagePullSecrets: 'name',
};

/** A strategic merge patch for workloads: like a merge patch, but lists of named items are merged by name. */
export function strategicMergePatch(target: Json | undefined, patch: Json, field = ''): Json {
  const key = mergeKeys[field];
  if (Array.isArray(patch) && key !== undefined) return mergeList(target, patch as readonly Json[], key);
  if (!isObject(patch)) return patch;
  const result: Record<string, Json> = isObject(target) ? { ...target } : {};
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) delete result[name];
    else result[name] = strategicMergePatch(result[name], value, name);
  }
  return result;
}

function mergeList(target: Json | undefined, patch: readonly Json[], key: string): Json {
  const result = Array.isArray(target) ? [...(target as readonly Json[])] : [];
  for (const item of patch) {
    if (!isObject(item)) continue;
    const at = result.findIndex((each) => isObject(each) && each[key] === item[key]);
    if (item['$patch'] === 'delete') {
      if (at >= 0) result.splice(at, 1);
    } else if (at < 0) result.push(item);
    else result[at] = strategicMergePatch(result[at], item);
  }
  return result;
}
