/** Stores a user's answer that a key contains no copy of another key's credential. */

import type { KeyName } from '../../core/names/names.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { listPatch, readList, type StoredEntries } from './lists.ts';

const independentKey = 'chatelaine-independent';

export function readIndependentKeys({ custom }: StoredEntries): readonly string[] {
  return readList(custom, independentKey);
}

export function independentKeysPatch(
  { custom }: StoredEntries,
  keys: readonly KeyName[],
  isIndependent: boolean,
): MetadataPatch {
  const others = readList(custom, independentKey).filter((each) => !keys.some((key) => key === each));
  return listPatch(custom, independentKey, isIndependent ? [...others, ...keys] : others);
}
