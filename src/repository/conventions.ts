/** Infers the conventions of existing manifests, so that new ones match them. */

import { majorityValue, mostCommon } from '../core/majority.ts';
import type { VaultMount } from '../core/names/names.ts';
import type { KeyFormat, ManifestSettings } from './manifests.ts';
import { isRecord, mapsIn, type PlainMap, textOf, valueAt } from './yaml.ts';

/** Conventions of neighbouring ExternalSecrets. */
export interface Conventions {
  /** The format of their remote keys. */
  readonly key?: KeyFormat;
  /** Whether they use `data` or `dataFrom.extract`. */
  readonly read?: ManifestSettings['read'];
  /** Whether they write out fields that have default values. Undefined if no neighbour reads from this store. */
  readonly writesDefaults?: boolean;
  readonly hasInterval?: boolean;
  readonly hasNamespace: boolean;
  /** The default policies of `spec.target` that most of them write out. */
  readonly policies: PlainMap;
  /** The nearest one, for the order of its fields. */
  readonly model?: PlainMap;
  /** The suffix of Secret names, such as `-secret`. Empty if a Secret has the same name as its ExternalSecret. */
  readonly secretSuffix?: string;
}

/** The most neighbours that count towards a majority. */
const maxVoters = 7;

/**
 * Infers the conventions from existing ExternalSecrets, given nearest first.
 *
 * Threat: a neighbour merges into another Secret, has it copied to other namespaces, or reads further paths. So the
 * conventions only choose among forms that the bot knows, and never carry a neighbour's labels, policies or paths.
 */
export function inferConventions(
  neighbours: readonly { readonly manifest: PlainMap }[],
  { mount, store }: ManifestSettings,
): Conventions {
  const all = neighbours.map(({ manifest }) => manifest);
  const alike = all.filter(
    (each) => usesStore(specOf(each), store) && remoteReferences(specOf(each)).length > 0,
  );
  const voters = (alike.length > 0 ? alike : all).slice(0, maxVoters);
  const [model] = alike;
  const target = majorityValue(voters.map((each) => specOf(each)['target'] ?? {}));
  return {
    ...(model !== undefined && { model, ...formOf(specOf(model), mount) }),
    hasNamespace: voters.filter((each) => valueAt(each, 'metadata', 'namespace')).length > voters.length / 2,
    policies: Object.fromEntries(
      Object.entries(defaultPolicies).filter(([key, value]) => valueAt(target, key) === value),
    ),
    secretSuffix: mostCommon(voters.flatMap((each) => secretNameSuffix(each) ?? [])),
  };
}

export const defaultPolicies = { creationPolicy: 'Owner', deletionPolicy: 'Retain' };

function specOf({ spec }: PlainMap): PlainMap {
  return isRecord(spec) ? spec : {};
}

function formOf(spec: PlainMap, mount: VaultMount): Partial<Conventions> {
  return {
    key: keyFormat(textOf(remoteReferences(spec)[0]?.['key']), mount),
    read: mapsIn(spec['data']).length > 0 ? 'data' : 'extract',
    writesDefaults: writesDefaults(spec),
    hasInterval: 'refreshInterval' in spec,
  };
}

export function usesStore(spec: PlainMap, store: ManifestSettings['store']): boolean {
  const ref = spec['secretStoreRef'];
  return isRecord(ref) && ref['name'] === store.name && (ref['kind'] ?? 'SecretStore') === store.kind;
}

function remoteReferences(spec: PlainMap): readonly PlainMap[] {
  return [
    ...mapsIn(spec['data']).map((each) => each['remoteRef']),
    ...mapsIn(spec['dataFrom']).map((each) => each['extract']),
  ].filter((each): each is PlainMap => isRecord(each) && typeof each['key'] === 'string');
}

/**
 * Whether an ExternalSecret's remote references write out defaults such as `conversionStrategy`. True if it has no
 * references.
 */
export function writesDefaults(spec: PlainMap): boolean {
  const references = remoteReferences(spec);
  return references.length === 0 || references.some((each) => 'conversionStrategy' in each);
}

function secretNameSuffix(manifest: PlainMap): string | undefined {
  const name = textOf(valueAt(manifest, 'metadata', 'name'));
  const secret = textOf(valueAt(manifest, 'spec', 'target', 'name')) || name;
  return /-(?:secrets?|env)$/.exec(secret)?.[0] ?? (secret === name ? '' : undefined);
}

function keyFormat(key: string, mount: VaultMount): KeyFormat {
  if (key.startsWith(`${mount}/data/`)) return 'mount/data/path';
  return key.startsWith(`${mount}/`) ? 'mount/path' : 'path';
}

export function formatKey(format: KeyFormat, mount: VaultMount, path: string): string {
  if (format === 'path') return path;
  return format === 'mount/path' ? `${mount}/${path}` : `${mount}/data/${path}`;
}

/** Returns the Vault path that a remote key refers to, whichever format the key has. */
export function parseKey(key: string, mount: VaultMount): string {
  const trimmed = key.replace(/\/+/g, '/').replace(/^\/|\/$/g, '');
  if (!trimmed.startsWith(`${mount}/`)) return trimmed;
  return trimmed.slice(mount.length + 1).replace(/^data\//, '');
}
