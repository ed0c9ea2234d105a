/** The one table of apps and vendors, with the ways to look up a row. */

import { LRUCache } from 'lru-cache';
import { upperSnakeCase } from '../text.ts';
import { type Product, type ServerKind, splitNames } from './product.ts';
import { selfHostedApps } from './table/apps/apps.ts';
import { dataStores } from './table/data-stores.ts';
import { vendors } from './table/vendors.ts';

/** The first row that matches counts. */
export const products: readonly Product[] = [...dataStores, ...selfHostedApps, ...vendors];

export function withoutTag(image: string): string {
  return image.replace(/@.*/, '').replace(/:[^/:]*$/, '');
}

/** Returns the words that stand for a product in upper snake case, such as `ARGO_CD` and `ARGOCD`. */
export function wordsFor({ name, aliases }: Product): readonly string[] {
  const word = name.toUpperCase().replace(/[^A-Z\d]+/g, '_');
  return [
    ...new Set([
      word,
      word.replaceAll('_', ''),

      ...splitNames(aliases),
    ]),
  ];
}

function imagePatternOf(product: Product): RegExp | undefined {
  if (product.image !== undefined || product.isVendor) return product.image;
  const names = wordsFor(product).map((word) => word.toLowerCase().replaceAll('_', '-'));
  return new RegExp(`(?:^|/)(?:${names.join('|')})(?:[-/](?:server|app|ce|core|web|backend))?$`);
}

const byImage = products.map((product) => ({ product, pattern: imagePatternOf(product) }));

/** An unknown image is tested against every row, and one plan asks about the same images many times. */
const lookups = new LRUCache<string, { readonly product?: Product }>({
  max: 500,
  memoMethod: (name) => byImage.find(({ pattern }) => pattern?.test(name)) ?? {},
});

export function findProductByImage(image: string): Product | undefined {
  return lookups.memo(withoutTag(image)).product;
}

/** Many servers speak S3. Its row is MinIO's, so check what runs at the address. */
export function findProductByLoginType(type: string): Product | undefined {
  return products.find(({ server, loginToken }) =>
    [server?.type, server?.oidc, loginToken?.type].some((each) => each === type),
  );
}

export function findServerKind(image: string): ServerKind | undefined {
  return findProductByImage(image)?.server;
}

export interface Mention {
  readonly product: Product;
  /** What follows the product's word. */
  readonly rest: string;
}

/** Underscores don't count, because `upperSnakeCase` also puts one into `N8N`. */
const byWord = new Map(
  products
    .toReversed()
    .flatMap((each) => wordsFor(each).map((word) => [word.replaceAll('_', ''), each] as const)),
);

const maxWordsInName = 3;

/** Lists the products that a text names, the last one first: `SONARR_PUSHOVER_TOKEN` is Pushover's. */
export function findMentions(text: string): readonly Mention[] {
  const words = upperSnakeCase(text.slice(0, 300)).split(/[_/]/);
  const found: Mention[] = [];
  for (let start = 0; start < words.length; start += 1) {
    for (let end = Math.min(start + maxWordsInName, words.length); end > start; end -= 1) {
      const product = byWord.get(words.slice(start, end).join(''));
      if (product === undefined) continue;
      found.unshift({ product, rest: words.slice(end).join('_') });
      start = end - 1;
    }
  }
  return found;
}

/** Also true of a database's exporters and tools. */
export function isNamedLikeDatabase(image: string): boolean {
  return findMentions(image.replace(/[:@]/g, '/')).some(({ product }) =>
    ['postgresql', 'mariadb', 'redis', 'valkey'].includes(product.server?.type ?? ''),
  );
}
