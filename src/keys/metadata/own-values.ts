/** Stores a user's confirmation that a workload overrides a variable with a value of its own, and not with a copy. */

import type { MetadataPatch } from '../../core/ports/vault.ts';
import { boundedListPatch } from './bounded-lists.ts';
import { readList, type StoredEntries, splitEntry } from './lists.ts';

/** Has one `KIND/NAMESPACE/NAME/VARIABLE=SOURCE` item for each confirmation. */
const list = { key: 'chatelaine-own-values', maxParts: 8 };

export interface OverriddenVariable {
  readonly kind: string;
  /** Includes the cluster, if the configuration names any. */
  readonly namespace: string;
  readonly name: string;
  readonly variable: string;
}

/** A confirmation is about one source, so it doesn't cover an override that replaces it later. */
export interface OwnValue extends OverriddenVariable {
  /** Absent unless the value comes from a Secret. */
  readonly by?: { readonly secret: string; readonly key: string } | undefined;
}

function itemOf({ kind, namespace, name, variable, by }: OwnValue): string {
  const source = by === undefined ? 'env' : `${by.secret}/${by.key}`;
  return `${kind}/${namespace}/${name}/${encodeURIComponent(variable)}=${source}`;
}

export function isOwnValue({ custom }: StoredEntries, value: OwnValue): boolean {
  return readList(custom, list.key).includes(itemOf(value));
}

/** Throws limit-reached. */
export function ownValuesPatch({ custom }: StoredEntries, confirmed: readonly OwnValue[]): MetadataPatch {
  return boundedListPatch(custom, list, [
    ...new Set([...readList(custom, list.key), ...confirmed.map(itemOf)]),
  ]);
}

/** `variable` is only compared, so it is left as it is stored. */
function parseItem(item: string): OverriddenVariable {
  const [kind = '', namespace = '', name = '', variable = ''] = splitEntry(item)[0].split('/');
  return { kind, namespace, name, variable };
}

/** Finds the confirmations of a variable, whether or not their workloads still exist. */
export function findOwnValues({ custom }: StoredEntries, variable: string): readonly OverriddenVariable[] {
  return readList(custom, list.key)
    .map(parseItem)
    .flatMap((each) => (each.variable === encodeURIComponent(variable) ? { ...each, variable } : []));
}

export function withdrawOwnValuesPatch(
  { custom }: StoredEntries,
  withdrawn: readonly OverriddenVariable[],
): MetadataPatch {
  const names = new Set(withdrawn.map((each) => splitEntry(itemOf(each))[0]));
  const kept = readList(custom, list.key).filter((item) => !names.has(splitEntry(item)[0]));
  return boundedListPatch(custom, list, kept);
}
