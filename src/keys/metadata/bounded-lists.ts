/** Stores a list in custom_metadata without using up the entries that rotations and other tools need. */

import { ChatelaineError } from '../../core/errors.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { type CustomMetadata, listPatch, maxEntryBytes } from './lists.ts';

/** KV v2 allows 64 entries. The rest is kept for a write to record its author and its verification. */
const maxEntries = 56;

/** Like `listPatch`. Throws limit-reached if the list would grow beyond `maxParts` entries, or beyond the free ones. */
export function boundedListPatch(
  custom: CustomMetadata,
  { key, maxParts }: { readonly key: string; readonly maxParts: number },
  items: readonly string[],
): MetadataPatch {
  const patch = listPatch(custom, key, items);
  const parts = Object.values(patch).filter((text) => text !== null);
  const added = parts.length - Object.keys(patch).filter((name) => name in custom).length;
  const hasRoom =
    added <= 0 || (parts.length <= maxParts && Object.keys(custom).length + added <= maxEntries);
  if (hasRoom && parts.every((text) => Buffer.byteLength(text) <= maxEntryBytes)) return patch;
  throw new ChatelaineError({
    code: 'limit-reached',
    activity: 'updating the secret’s metadata',
    problem: 'there is no room for this in the secret’s custom metadata in Vault',
    state: 'The metadata was not changed.',
    next: 'Remove custom metadata that you no longer need, or split the secret into several paths.',
  });
}
