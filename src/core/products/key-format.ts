/** Looks up the format that an app requires of a key. */

import { upperSnakeCase } from '../text.ts';
import { type Product, type RequiredFormat, splitNames } from './product.ts';
import { wordsFor } from './products.ts';

/** Finds a key among a row's `formats` or `patterns`. `names` are those of one key, each with or without the app's name in front. */
export function findForKey<Entry extends { readonly names: string }>(
  product: Product | undefined,
  entries: readonly Entry[] | undefined,
  names: readonly string[],
): Entry | undefined {
  if (product === undefined || entries === undefined) return undefined;
  const given = new Set(names.map((name) => upperSnakeCase(name).replaceAll('_', '')));
  const prefixes = ['', ...wordsFor(product)];
  return entries.find((entry) =>
    splitNames(entry.names).some((name) =>
      prefixes.some((prefix) => given.has((prefix + name).replaceAll('_', ''))),
    ),
  );
}

export function findKeyFormat(
  product: Product | undefined,
  names: readonly string[],
): RequiredFormat | undefined {
  return findForKey(product, product?.formats, names);
}
