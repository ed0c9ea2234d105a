import { describe, expect, test } from 'vitest';
import { KeyName } from '../../../../src/core/names/names.ts';
import { readRecipe, recipesPatch } from '../../../../src/keys/metadata/recipes.ts';
import { createRecipe, type Recipe } from '../../../../src/keys/values/generate.ts';

describe('a stored recipe', () => {
  const name = KeyName.parse('api-key');
  const other = KeyName.parse('other');
  const hex: Recipe = createRecipe({ kind: 'hex', length: 40 });

  test('is read back, and other recipes are kept', () => {
    const before = recipesPatch({ custom: {} }, new Map([[other, createRecipe({ kind: 'uuid' })]])) as Record<
      string,
      string
    >;
    const after = { ...before, ...recipesPatch({ custom: before }, new Map([[name, hex]])) } as Record<
      string,
      string
    >;
    expect(readRecipe({ custom: after }, name)).toEqual(hex);
    expect(readRecipe({ custom: after }, other)).toEqual(createRecipe({ kind: 'uuid' }));
    expect(readRecipe({ custom: after }, KeyName.parse('third'))).toBeUndefined();
  });

  test.each([
    'hex:40',
    'hex:8:alphanumeric',
    'hex:33:alphanumeric',
    'hex:NaN:alphanumeric',
    'hex:1e9:alphanumeric',
    'hex:-64:alphanumeric',
    'hex:64.5:alphanumeric',
    'base64:41:alphanumeric',
    'password:32:emoji',
    'rot13:32:alphanumeric',
    '',
  ])('ignores hand-written %j', (text) => {
    expect(readRecipe({ custom: { 'chatelaine-recipes': `api-key=${text}` } }, name)).toBeUndefined();
  });
});
