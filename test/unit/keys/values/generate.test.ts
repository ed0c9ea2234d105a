import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { isKnownError } from '../../../../src/core/errors.ts';
import type { Random } from '../../../../src/core/secret-value.ts';
import {
  type Alphabet,
  alphabets,
  charactersFor,
  createRecipe,
  describeRecipe,
  entropyBits,
  generate,
  type Recipe,
  type ValueKind,
  valueKinds,
} from '../../../../src/keys/values/generate.ts';
import { seededRandom } from '../../../support/seeded-random.ts';

const recipes: Recipe[] = [
  ...alphabets.map((alphabet) => createRecipe({ alphabet })),
  ...valueKinds.map((kind) => createRecipe({ kind })),
];

function make(recipe: Recipe, random: Random): string {
  return generate(recipe, random).open();
}

describe('generate', () => {
  test.each(recipes)('$kind, $alphabet: exactly $length characters, all of its alphabet', (recipe) => {
    const random = seededRandom(recipe.kind);
    for (let times = 0; times < 50; times += 1) {
      const value = make(recipe, random);
      expect(value).toHaveLength(recipe.length);
      const allowed = `${charactersFor(recipe)}${{ base64: '=', uuid: '-' }[recipe.kind as string] ?? ''}`;
      expect(value.split('').filter((character) => !allowed.includes(character))).toEqual([]);
    }
  });

  test('generates every allowed length', async () => {
    await fc.assert(
      fc.property(fc.constantFrom(...valueKinds), fc.integer({ min: 1, max: 1024 }), (kind, length) => {
        fc.pre(kind !== 'uuid');
        let recipe: Recipe;
        try {
          recipe = createRecipe({ kind, length });
        } catch {
          return;
        }
        expect(make(recipe, seededRandom(String(length)))).toHaveLength(length);
      }),
      { numRuns: 100 },
    );
  });

  test('a UUID is version 4 (RFC 9562)', () => {
    const random = seededRandom('uuid');
    const seen = new Set(Array.from({ length: 200 }, () => make(createRecipe({ kind: 'uuid' }), random)));
    expect(seen.size).toBe(200);
    for (const uuid of seen) {
      expect(uuid).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
    }
  });

  test.each([44, 64, 128])('base64 of %i characters is a valid encoding of whole bytes', (length) => {
    const value = make(createRecipe({ kind: 'base64', length }), seededRandom('b'));
    expect(Buffer.from(value, 'base64').toString('base64')).toBe(value);
  });

  test.each([15, 16, 42, 43, 44])(
    'base64url of %i characters is a valid encoding of whole bytes',
    (length) => {
      const random = seededRandom('b');
      for (let times = 0; times < 20; times += 1) {
        const value = make(createRecipe({ kind: 'base64url', length }), random);
        expect(Buffer.from(value, 'base64url').toString('base64url')).toBe(value);
      }
    },
  );

  test.each(recipes.filter(({ kind }) => !['uuid', 'base64', 'base64url'].includes(kind)))(
    '$kind, $alphabet: each character is as likely as every other (chi-square)',
    (recipe) => {
      const characters = charactersFor(recipe);
      const drawn = make(
        { ...recipe, length: 60_000 },
        seededRandom(`even ${recipe.kind} ${recipe.alphabet}`),
      );
      const counts = new Map(characters.split('').map((character) => [character, 0]));
      for (const character of drawn) counts.set(character, (counts.get(character) ?? 0) + 1);
      const expected = drawn.length / characters.length;
      const chi = [...counts.values()].reduce((sum, count) => sum + (count - expected) ** 2 / expected, 0);
      // The limit is four standard deviations above the mean. The bytes are seeded, so the result is the same in
      // every run.
      const freedom = characters.length - 1;
      expect(chi).toBeLessThan(freedom + 4 * Math.sqrt(2 * freedom));
      // A byte modulo 62 would favour the first eight characters by a quarter, which is far outside the limit.
      const biased = [...counts.keys()].map((_, index) => (index < 256 % characters.length ? 1.25 : 1));
      const total = biased.reduce((sum, weight) => sum + weight, 0);
      const chiOfBias = biased.reduce(
        (sum, weight) => sum + ((weight / total) * drawn.length - expected) ** 2 / expected,
        0,
      );
      if (256 % characters.length !== 0)
        expect(chiOfBias).toBeGreaterThan(freedom + 4 * Math.sqrt(2 * freedom));
    },
  );

  test('discards bytes that would make some characters more likely', () => {
    // 248 = 4 × 62 is the first byte that would favour some of the 62 characters.
    const bytes = [255, 248, 247, 250, 0, 249, 61, 62];
    let at = 0;
    const random: Random = (size) => Uint8Array.from({ length: size }, () => bytes[at++ % bytes.length] ?? 0);
    expect(make({ kind: 'password', length: 4, alphabet: 'alphanumeric' }, random)).toBe('9a9a');
  });

  test.each<[string, Random]>([
    ['only bytes that must be thrown away', (size) => new Uint8Array(size).fill(255)],
    ['no bytes', () => new Uint8Array()],
  ])('a source of randomness that returns %s is an error, not an endless loop', (_what, random) => {
    expect(() => generate(createRecipe({}), random)).toThrow('random source');
  });

  test.each(['uuid', 'base64', 'base64url'] as const)(
    '%s from too few random bytes is an error, not a short value',
    (kind) => {
      expect(() => generate(createRecipe({ kind }), () => new Uint8Array(3))).toThrow('random source');
    },
  );
});

function problemOf(asked: { kind?: ValueKind; length?: number; alphabet?: Alphabet }): string {
  try {
    createRecipe(asked);
  } catch (error) {
    if (isKnownError(error, 'bad-argument')) return error.problem;
    throw error;
  }
  return '';
}

describe('createRecipe', () => {
  test.each<[ValueKind, number, number]>([
    ['password', 32, 190],
    ['hex', 64, 256],
    ['base64', 44, 256],
    ['base64url', 43, 256],
    ['digits', 24, 79],
    ['uuid', 36, 122],
  ])('%s defaults to %i characters, %i bits', (kind, length, bits) => {
    const recipe = createRecipe({ kind });
    expect(recipe.length).toBe(length);
    expect(entropyBits(recipe)).toBe(bits);
  });

  test.each<[{ kind?: ValueKind; length?: number; alphabet?: Alphabet }, { length: number }]>([
    [{ kind: 'password', alphabet: 'alphanumeric' }, { length: 11 }],
    [{ kind: 'password', alphabet: 'symbols' }, { length: 10 }],
    [{ kind: 'hex' }, { length: 16 }],
    [{ kind: 'digits' }, { length: 20 }],
    [{ kind: 'base64' }, { length: 12 }],
    [{ kind: 'base64url' }, { length: 11 }],
  ])('%j: the minimum is 64 bits, which is $length characters', (asked, { length }) => {
    expect(problemOf({ ...asked, length })).toBe('');
    expect(entropyBits(createRecipe({ ...asked, length }))).toBeGreaterThanOrEqual(64);
    const less = asked.kind === 'base64' ? 4 : asked.kind === 'hex' ? 2 : 1;
    expect(problemOf({ ...asked, length: length - less })).toMatch(/at least 64 are required/);
  });

  test.each<[{ kind?: ValueKind; length?: number; alphabet?: Alphabet }, string]>([
    [{ kind: 'uuid', length: 36 }, 'a UUID has a fixed length'],
    [
      { kind: 'hex', alphabet: 'symbols' },
      'you can only choose an alphabet for passwords, not for hex values',
    ],
    [{ kind: 'hex', length: 33 }, 'the length must be a multiple of 2'],
    [{ kind: 'base64', length: 43 }, 'the length must be a multiple of 4'],
    [{ kind: 'base64url', length: 41 }, 'can’t have a length of 41'],
    [{ length: 0 }, 'with a length of 0, the value would have only 0 bits'],
  ])('%j is refused: %s', (asked, why) => {
    expect(problemOf(asked)).toContain(why);
  });

  test('each alphabet contains only its documented characters', () => {
    const symbols = charactersFor(createRecipe({ alphabet: 'symbols' }));
    expect(symbols).not.toMatch(/["'`$\\\s]/);
    expect(new Set(symbols).size).toBe(symbols.length);
    const urlSafe = charactersFor(createRecipe({ alphabet: 'url-safe' }));
    expect(encodeURIComponent(urlSafe)).toBe(urlSafe);
  });

  test('is described with its entropy', () => {
    expect(describeRecipe(createRecipe({}))).toBe('password, 32 characters, alphanumeric (190 bits)');
    expect(describeRecipe(createRecipe({ kind: 'uuid' }))).toBe('uuid, 36 characters (122 bits)');
  });
});
