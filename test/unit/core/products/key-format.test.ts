import { expect, test } from 'vitest';
import { findKeyFormat } from '../../../../src/core/products/key-format.ts';
import { findProductByImage, products } from '../../../../src/core/products/products.ts';
import { createRecipe } from '../../../../src/keys/values/generate.ts';

const netbox = findProductByImage('ghcr.io/netbox-community/netbox:v4');

test.each(['SECRET_KEY', 'secret-key', 'secretKey', 'NETBOX_SECRET_KEY'])(
  'NetBox requires 50 characters in %s',
  (name) => {
    expect(findKeyFormat(netbox, ['value', name])).toMatchObject({ length: 50, isMinimum: true });
  },
);

test('a format doesn’t apply to the app’s other keys', () => {
  expect(findKeyFormat(netbox, ['S3_SECRET_KEY'])).toBeUndefined();
});

test('an unknown app has no format', () => {
  expect(findKeyFormat(undefined, ['SECRET_KEY'])).toBeUndefined();
});

test('every format is a valid recipe', () => {
  for (const { kind, length } of products.flatMap(({ formats = [] }) => formats))
    expect(createRecipe({ kind, length })).toMatchObject({ kind, length });
});
