/** Stores in custom_metadata how each value was generated. */

import { KeyName } from '../../core/names/names.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import {
  alphabets,
  maxValueLength,
  type Recipe,
  recipeKey,
  recipeProblem,
  valueKinds,
} from '../values/generate.ts';
import { type KeyPairKind, keyPairKinds, keyPairNames, keyPairRecipeKey } from '../values/key-pairs.ts';
import { entriesPatch, readEntries, readList, type StoredEntries, splitEntry } from './lists.ts';

/**
 * Returns the key pair that a key belongs to, if any. If a pair's kind is not recognised, its suffixes aren't known
 * either, so its name matches with any suffix.
 */
export function findKeyPair(
  { custom }: StoredEntries,
  key: KeyName,
): { readonly kind: KeyPairKind | 'unknown kind'; readonly keys: readonly KeyName[] } | undefined {
  for (const [name, text] of readList(custom, keyPairRecipeKey).map(splitEntry)) {
    const kind = keyPairKinds.find((each) => each === text);
    const base = KeyName.safeParse(name);
    if (kind !== undefined && base.success) {
      const keys = keyPairNames(kind, base.data);
      if (keys.includes(key)) return { kind, keys };
    } else if (!base.success || key === name || key.startsWith(`${name}.`)) {
      return { kind: 'unknown kind', keys: [key] };
    }
  }
  return undefined;
}

/**
 * Records the kind of each key pair. `pairs` is keyed by the requested name, without the suffixes of the two halves.
 */
export function keyPairsPatch(
  { custom }: StoredEntries,
  pairs: ReadonlyMap<KeyName, KeyPairKind>,
): MetadataPatch {
  return entriesPatch(
    custom,
    keyPairRecipeKey,
    new Map([...readEntries(custom, keyPairRecipeKey), ...pairs]),
  );
}

/** The recipe of the last generated value, so that a rotation keeps the format that the apps expect. */
export function readRecipe({ custom }: StoredEntries, key: KeyName): Recipe | undefined {
  const stored = readEntries(custom, recipeKey).get(key) ?? '';
  const [kindText, lengthText, alphabetText, ...unknown] = stored.split(':');
  if (unknown.length > 0) return undefined;
  const kind = valueKinds.find((each) => each === kindText);
  const alphabet = alphabets.find((each) => each === alphabetText);
  const length = Number(lengthText);
  if (kind === undefined || alphabet === undefined || !Number.isInteger(length)) return undefined;
  const recipe: Recipe = { kind, length, alphabet };
  return length <= maxValueLength && recipeProblem(recipe) === undefined ? recipe : undefined;
}

/** Whether a recipe is stored that this release can't follow. */
export function hasUnreadableRecipe({ custom }: StoredEntries, key: KeyName): boolean {
  const isStored = readEntries(custom, recipeKey).has(key) || readList(custom, recipeKey).includes(key);
  return isStored && readRecipe({ custom }, key) === undefined;
}

/** Repeats the recipes that a person chose. An entry stops counting once any release saves another recipe. */
const chosenKey = 'chatelaine-chosen-recipes';

export function isRecipeChosen({ custom }: StoredEntries, key: KeyName): boolean {
  const chosen = readEntries(custom, chosenKey).get(key);
  return chosen !== undefined && chosen === readEntries(custom, recipeKey).get(key);
}

export function recipesPatch(
  { custom }: StoredEntries,
  recipes: ReadonlyMap<KeyName, Recipe>,
  chosen: readonly KeyName[] = [],
): MetadataPatch {
  const entries = new Map(readEntries(custom, recipeKey));
  for (const [key, { kind, length, alphabet }] of recipes) entries.set(key, `${kind}:${length}:${alphabet}`);
  const earlier = readEntries(custom, chosenKey);
  const kept = [...entries].filter(
    ([key, text]) => earlier.get(key) === text || chosen.includes(key as KeyName),
  );
  return { ...entriesPatch(custom, recipeKey, entries), ...entriesPatch(custom, chosenKey, new Map(kept)) };
}
