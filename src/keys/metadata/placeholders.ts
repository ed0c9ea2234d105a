/** Stores which keys got a random value only so that their app could start. */

import type { KeyName } from '../../core/names/names.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import type { Dated } from './dates.ts';
import { entriesPatch, readEntries, type StoredEntries } from './lists.ts';
import { readFirstVersions } from './values/first-versions.ts';

/** Each entry is `KEY=open`, or `KEY=8` if version 8 replaced the placeholder, which an undo can bring back. */
const listKey = 'chatelaine-placeholders';

export function hasPlaceholder(metadata: Dated, key: KeyName): boolean {
  const entry = readEntries(metadata.custom, listKey).get(key);
  if (entry === undefined) return false;
  return entry === 'open' || readFirstVersions(metadata, key)(metadata.currentVersion) < Number(entry);
}

/** Records that the keys have placeholders, or that this version has replaced any that they had. */
export function placeholdersPatch(
  { custom }: StoredEntries,
  keys: readonly KeyName[],
  state: 'open' | number,
): MetadataPatch {
  const entries = new Map(readEntries(custom, listKey));
  const changed = keys.filter((key) => state === 'open' || entries.get(key) === 'open');
  for (const key of changed) entries.set(key, String(state));
  return changed.length === 0 ? {} : entriesPatch(custom, listKey, entries);
}
