/** Looks up the format that an app requires of a key. */

import { upperSnakeCase } from '../text.ts';
import { type Product, type RequiredFormat, splitNames } from './product.ts';
import { wordsFor } from './products.ts';

/** `names` are those of one key: in Vault, in Secrets and in pods. Each may have the app's name in front. */
export function findKeyFormat(
  product: Product | undefined,
  names: readonly string[],
): RequiredFormat | undefined {
  if (product?.formats === undefined) return undefined;
  const given = new Set(names.map((name) => upperSnakeCase(name).replaceAll('_', '')));
  const prefixes = ['', ...wordsFor(product)];
  return product.formats.find((format) =>
    splitNames(format.names).some((name) =>
      prefixes.some((prefix) => given.has((prefix + name).replaceAll('_', ''))),
    ),
  );
}
