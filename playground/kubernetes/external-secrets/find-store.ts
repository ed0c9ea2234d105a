/** Resolves the store or generator that an ExternalSecret refers to. */

import { RE2JS } from 're2js';
import { isObject, type KubeObject, listAt, objectsAt, textAt, valueAt } from '../api/kube-object.ts';
import type { ObjectStore } from '../api/object-store.ts';
import { ProviderError, type VaultStore } from './provider.ts';

export interface StoreRef {
  readonly kind?: string | undefined;
  readonly name?: string | undefined;
}

/**
 * Returns the Vault settings of the referenced store. Throws ProviderError if External Secrets wouldn't use the
 * store: it doesn't exist, doesn't allow this namespace, or isn't Ready (External Secrets calls this last check the
 * flood gate).
 */
export function findStore(store: ObjectStore, ref: StoreRef, namespace: string): VaultStore {
  if (ref.kind === 'VaultDynamicSecret') return findGenerator(store, ref, namespace);
  const kind = ref.kind === 'ClusterSecretStore' ? 'ClusterSecretStore' : 'SecretStore';
  const name = ref.name ?? '';
  const found = store.get(kind, kind === 'SecretStore' ? namespace : undefined, name);
  if (found === undefined) {
    throw new ProviderError(
      `could not get ${kind} "${name}", ${kind}.external-secrets.io "${name}" not found`,
    );
  }
  if (!allowsNamespace(found, store.get('Namespace', undefined, namespace))) {
    throw new ProviderError(
      `using cluster store "${name}" is not allowed from namespace "${namespace}": denied by spec.condition`,
    );
  }
  if (readyCondition(found)?.['status'] !== 'True') throw new ProviderError(`${kind} "${name}" is not ready`);
  return vaultOf(found);
}

/** Looks up a VaultDynamicSecret. A generator reads exactly one path. */
function findGenerator(store: ObjectStore, { name = '' }: StoreRef, namespace: string): VaultStore {
  const spec = store.get('VaultDynamicSecret', namespace, name)?.spec;
  const path = textAt(spec, 'path');
  if (path === undefined)
    throw new ProviderError(`unable to find generator: VaultDynamicSecret "${name}" not found`);
  return { server: textAt(spec, 'provider', 'server') ?? '', path };
}

/** Whether a store's conditions let this namespace use it. Without conditions, any namespace may. */
function allowsNamespace({ spec }: KubeObject, namespace: KubeObject | undefined): boolean {
  const conditions = objectsAt(spec, 'conditions');
  if (conditions.length === 0) return true;
  const { name = '', labels = {} } = namespace?.metadata ?? {};
  return conditions.some((condition) => {
    const wanted = valueAt(condition, 'namespaceSelector', 'matchLabels');
    const matches = isObject(wanted) && Object.entries(wanted).every(([key, value]) => labels[key] === value);
    const patterns = listAt(condition, 'namespaceRegexes').map(String);
    return (
      matches ||
      listAt(condition, 'namespaces').includes(name) ||
      patterns.some((pattern) => RE2JS.compile(pattern).matcher(name).find())
    );
  });
}

export function vaultOf(object: KubeObject): VaultStore {
  const kubernetes = valueAt(object, 'spec', 'provider', 'kubernetes');
  if (kubernetes !== undefined)
    return { server: '', remoteNamespace: textAt(kubernetes, 'remoteNamespace') ?? 'default' };
  const openBao = valueAt(object, 'spec', 'provider', 'openBao');
  const provider = openBao ?? valueAt(object, 'spec', 'provider', 'vault');
  const server = textAt(provider, 'server') ?? '';
  const path = textAt(provider, 'path');
  const version = textAt(provider, 'version');
  if (openBao !== undefined) return { server, path: path ?? 'kv', version, isOpenBao: true };
  return path === undefined ? { server, version } : { server, path, version };
}

export function readyCondition(object: KubeObject) {
  return objectsAt(object, 'status', 'conditions').find((condition) => condition['type'] === 'Ready');
}
