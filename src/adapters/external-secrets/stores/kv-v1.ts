/**
 * Interprets the entries that read a KV v2 mount through a store with `version: v1`. People use such a store to put a
 * prefix into its `path`. It delivers Vault's whole response, which has the secret's keys under `data`.
 */

import type { Reference } from '../external-secret.ts';
import { normaliseKey, type VaultLayout } from '../key-paths.ts';

/** A longer expression such as `data.a.b` can select another key than `a.b` does in a v2 store. */
const supportedProperty = /^data(?:\.([\w-]+))?$/;

export function readsResponse(
  reference: Reference,
  layout: VaultLayout | undefined,
  mount: string,
): reference is Reference & { readonly how: 'data' | 'extract' } {
  return (
    layout?.version === 'v1' &&
    reference.how !== 'find' &&
    normaliseKey(layout, reference.key, mount) !== undefined
  );
}

/** Returns the entry with the property that a v2 store would need. An unsupported one counts as reading every key. */
export function withV2Property(
  reference: Reference,
  layout: VaultLayout | undefined,
  mount: string,
): Reference {
  if (!readsResponse(reference, layout, mount)) return reference;
  return { ...reference, property: supportedProperty.exec(reference.property ?? '')?.[1] };
}

export function hasUnsupportedProperty(
  reference: Reference,
  layout: VaultLayout | undefined,
  mount: string,
): boolean {
  return readsResponse(reference, layout, mount) && !supportedProperty.test(reference.property ?? '');
}
