/** Remembers the keys that someone else had removed from a path when the bot delivered it. */

import { KeyName } from '../../core/names/names.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { boundedListPatch } from './bounded-lists.ts';
import { readEntries, type StoredEntries } from './lists.ts';

/** Each item has the form `token=7`, with the last version that has the key, or 0 if none is readable. */
const list = { key: 'chatelaine-removed', maxParts: 4 };

interface Removal {
  readonly key: KeyName;
  readonly version: number | undefined;
}

/** A key may be back by now. */
export function readRemovals({ custom }: StoredEntries): readonly Removal[] {
  return [...readEntries(custom, list.key)].flatMap(([name, text]) => {
    const key = KeyName.safeParse(name).data;
    return key === undefined ? [] : { key, version: Number(text) || undefined };
  });
}

/** Replaces the whole list. Throws limit-reached. */
export function removalsPatch({ custom }: StoredEntries, removals: readonly Removal[]): MetadataPatch {
  const items = removals.map(({ key, version = 0 }) => `${key}=${version}`);
  return boundedListPatch(custom, list, items);
}
