import { expect, test } from 'vitest';
import { identifyKey } from '../../../../src/core/products/identify.ts';
import { keyKinds, splitNames } from '../../../../src/core/products/product.ts';
import {
  findMentions,
  findProductByImage,
  findProductByLoginType,
  products,
  wordsFor,
} from '../../../../src/core/products/products.ts';
import { parseRenewalLink } from '../../../../src/keys/metadata/values/renewal-links.ts';

test.each(products.map((product) => [product.name, product] as const))(
  'the row for %s works',
  (name, product) => {
    const words = wordsFor(product);
    const [word] = words;
    for (const each of words) expect(findMentions(`X_${each}_Y`)[0]?.product.name, each).toBe(name);
    for (const kind of keyKinds) {
      for (const key of splitNames(product.keys?.[kind])) {
        // Without the server, its key is a client's copy.
        const expected = kind === 'served' ? 'login' : kind;
        expect(identifyKey({ names: [`${word}_${key}`] })?.kind, key).toBe(expected);
      }
    }
    if (product.isVendor || product.tokens)
      expect(identifyKey({ names: [`${word}_ACCESS_TOKEN`] })).toMatchObject({
        kind: 'issued',
        product: { name },
      });
    if (product.image === undefined && !product.isVendor)
      expect(findProductByImage(`example.org/${word?.toLowerCase().replaceAll('_', '-')}:1`)).toBe(product);
    if (product.server) expect(findProductByLoginType(product.server.type)).toBeDefined();
    if (product.tokens?.url) {
      expect(product.isVendor).toBe(true);
      expect(parseRenewalLink(product.tokens.url)).toHaveProperty('host');
    }
  },
);
