/** Warns of a requested format that the key's app is known to refuse. */

import type { RequiredFormat } from '../../core/products/product.ts';
import type { AddNote } from '../../core/request-notes.ts';
import { quoteIfWord } from '../../core/text.ts';
import { charactersFor, type Recipe } from '../values/generate.ts';

export function noteUnfitFormat(
  addNote: AddNote | undefined,
  { key, requiredFormat }: { readonly key: string; readonly requiredFormat: RequiredFormat | undefined },
  recipe: Recipe,
): void {
  if (requiredFormat === undefined || fitsFormat(recipe, requiredFormat)) return;
  const { kind, length, isMinimum } = requiredFormat;
  addNote?.(
    'format-unfit',
    `${quoteIfWord(key)} (it needs ${kind}, ${isMinimum ? 'at least ' : ''}${length} characters)`,
  );
}

export function fitsFormat(recipe: Recipe, { kind, length, isMinimum }: RequiredFormat): boolean {
  if (isMinimum ? recipe.length < length : recipe.length !== length) return false;
  if (kind === 'password' || kind === recipe.kind) return true;
  // Without its padding, a base64 value of the same length decodes to more bytes.
  if (kind === 'base64') return false;
  const allowed = charactersFor({ ...recipe, kind });
  return charactersFor(recipe)
    .split('')
    .every((each) => allowed.includes(each));
}
