/** Records the keys that a pull request has added to Vault before its ExternalSecret read them. */

import { KeyName } from '../../core/names/names.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { boundedListPatch } from './bounded-lists.ts';
import { readDeliveredVersion } from './delivered-keys.ts';
import { readEntries, type StoredEntries } from './lists.ts';

/**
 * Each item has the form `token=8|media/web`, and ends when that version is delivered. The list of changes can't replace
 * it, because a value that is entered for a pull request looks like any other `set`.
 */
const list = { key: 'chatelaine-added', maxParts: 4 };

export interface AddedKey {
  readonly key: KeyName;
  readonly version: number;
  /** The ExternalSecret that should read it, without its cluster. */
  readonly reader: string;
}

/** The added keys that haven't been delivered. Their ExternalSecret may read them by now, or they may be gone. */
export function readAddedKeys(entries: StoredEntries): readonly AddedKey[] {
  return [...readEntries(entries.custom, list.key)].flatMap(([name, text]) => {
    const [version, reader = ''] = text.split('|');
    const key = KeyName.safeParse(name).data;
    const isOpen = key !== undefined && Number(version) > readDeliveredVersion(entries, key);
    return isOpen ? { key, version: Number(version), reader } : [];
  });
}

/** Replaces the items of the `checked` keys with `added`. Safe to repeat. Throws limit-reached. */
export function addedKeysPatch(
  entries: StoredEntries,
  checked: readonly string[],
  added: readonly AddedKey[],
): MetadataPatch {
  const all = [...readAddedKeys(entries).filter(({ key }) => !checked.includes(key)), ...added];
  const items = all.map(({ key, version, reader }) => `${key}=${version}|${reader}`);
  return boundedListPatch(entries.custom, list, items);
}
