/** Generates a random value from a recipe. */

import { z } from 'zod';
import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { type Random, SecretValue } from '../../core/secret-value.ts';

export interface Recipe {
  readonly kind: ValueKind;
  readonly length: number;
  readonly alphabet: Alphabet;
}

export type ValueKind = (typeof valueKinds)[number];

/** Lengths are in characters of the value, for every kind. */
export const valueKinds = ['password', 'hex', 'base64', 'base64url', 'digits', 'uuid'] as const;

export type Alphabet = (typeof alphabets)[number];

/**
 * Character sets for passwords. `url-safe` needs no escaping in URLs. `symbols` needs no escaping inside double
 * quotes (YAML, shell).
 */
export const alphabets = ['alphanumeric', 'url-safe', 'symbols'] as const;

/** A format that `clearRecipe` has allowed for its key. Only such a format can be generated, so no route can skip its protections. */
export type Cleared<Format> = Format & z.core.$brand<'Cleared'>;

/** A recipe in a journal, which was cleared when the operation was planned. */
export const StoredRecipe = z
  .strictObject({ kind: z.enum(valueKinds), length: z.int(), alphabet: z.enum(alphabets) })
  .brand<'Cleared'>();

/**
 * Generates a value. Every value that fits the recipe is equally likely. Throws if the random source returns unusable
 * bytes.
 */
export function generate(recipe: Cleared<Recipe>, random: Random): SecretValue {
  if (recipe.kind === 'uuid') return new SecretValue(generateUuid(random));
  if (recipe.kind === 'base64' || recipe.kind === 'base64url')
    return new SecretValue(encodeRandomBytes(recipe, random));
  return new SecretValue(drawCharacters(charactersFor(recipe), recipe.length, random));
}

/** RFC 9562, version 4. */
function generateUuid(random: Random): string {
  const bytes = drawBytes(random, 16);
  bytes.writeUInt8((bytes.readUInt8(6) & 0x0f) | 0x40, 6);
  bytes.writeUInt8((bytes.readUInt8(8) & 0x3f) | 0x80, 8);
  const hex = bytes.toString('hex');
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join('-');
}

export function drawBytes(random: Random, size: number): Buffer {
  const bytes = Buffer.from(random(size));
  if (bytes.length !== size) throw new Error('the random source returned the wrong number of bytes');
  return bytes;
}

/**
 * Generates random bytes and encodes them, instead of drawing random characters, because strict decoders reject a
 * last character with stray bits. A base64 value ends in one `=`.
 */
function encodeRandomBytes(recipe: Recipe, random: Random): string {
  return drawBytes(random, encodedByteCount(recipe)).toString(
    recipe.kind === 'base64' ? 'base64' : 'base64url',
  );
}

/** The number of bytes in a value in base64 (with one `=` at the end) or base64url (without). */
export function encodedByteCount({ kind, length }: Recipe): number {
  return kind === 'base64' ? (length / 4) * 3 - 1 : Math.floor((length * 6) / 8);
}

/** Each round draws as many bytes as needed; with a working random source a few rounds are enough. */
const maxRounds = 100;

/**
 * Every character is equally likely. A byte modulo the alphabet's size would favour the first characters (256
 * is not a multiple of 62), so bytes above the largest multiple are rejected. Throws if the random source
 * returns unusable bytes.
 */
export function drawCharacters(characters: string, length: number, random: Random): string {
  const limit = 256 - (256 % characters.length);
  let text = '';
  for (let round = 0; text.length < length; round += 1) {
    if (round === maxRounds) throw new Error('the random source returned no usable bytes');
    for (const byte of random(length)) {
      if (byte < limit && text.length < length) text += characters.charAt(byte % characters.length);
    }
  }
  return text;
}

const lower = 'abcdefghijklmnopqrstuvwxyz';

const alphanumeric = `${lower}${lower.toUpperCase()}0123456789`;

const passwordCharacters: Record<Alphabet, string> = {
  alphanumeric,
  'url-safe': `${alphanumeric}-._~`,
  symbols: `${alphanumeric}-._~!#%&()*+,/:;<=>?@[]^{|}`,
};

export function charactersFor({ kind, alphabet }: Recipe): string {
  if (kind === 'hex' || kind === 'uuid') return '0123456789abcdef';
  if (kind === 'digits') return '0123456789';
  if (kind === 'base64url') return `${alphanumeric}-_`;
  return kind === 'base64' ? `${alphanumeric}+/` : passwordCharacters[alphabet];
}

const defaultLengths: Record<ValueKind, number> = {
  password: 32,
  hex: 64,
  base64: 44,
  base64url: 43,
  digits: 24,
  uuid: 36,
};

/** Fills in the defaults. Throws bad-argument if values would be too easy to guess. */
export function createRecipe(options: Partial<Recipe>): Recipe {
  const kind = options.kind ?? 'password';
  const recipe: Recipe = {
    kind,
    length: kind === 'uuid' ? defaultLengths.uuid : (options.length ?? defaultLengths[kind]),
    alphabet: options.alphabet ?? 'alphanumeric',
  };
  assertOptionsApply(kind, options);
  const problem = recipeProblem(recipe);
  if (problem === undefined) return recipe;
  const next = `Omit the length to use the default of ${defaultLengths[kind]} characters.`;
  throw badOption('length', problem, next);
}

export function badOption(argument: string, problem: string, next: string): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: 'choosing what to generate',
    problem,
    next,
    argument,
  });
}

function assertOptionsApply(kind: ValueKind, { length, alphabet }: Partial<Recipe>): void {
  if (kind === 'uuid' && length !== undefined)
    throw badOption('length', 'a UUID has a fixed length', 'Omit the length and try again.');
  if (kind !== 'password' && alphabet !== undefined)
    throw badOption(
      'alphabet',
      `you can only choose an alphabet for passwords, not for ${kind} values`,
      'Omit --alphabet, or use --kind password.',
    );
}

/** The minimum entropy of a generated value. Threat: values with less can be guessed offline. */
const minBits = 64;

/** Returns the reason why a recipe is unusable: decoders would reject its values, or they could be guessed. */
export function recipeProblem(recipe: Recipe): string | undefined {
  if (recipe.kind === 'base64' && recipe.length % 4 !== 0)
    return 'for base64, the length must be a multiple of 4';
  if (recipe.kind === 'base64url' && recipe.length % 4 === 1)
    return `a base64url value can’t have a length of ${recipe.length}. Add or remove one character`;
  if (recipe.kind === 'hex' && recipe.length % 2 !== 0) return 'for hex, the length must be a multiple of 2';
  const bits = entropyBits(recipe);
  if (bits >= minBits) return undefined;
  return `with a length of ${recipe.length}, the value would have only ${bits} bits of entropy, and at least ${minBits} are required`;
}

/** Rounded down. */
export function entropyBits(recipe: Recipe): number {
  if (recipe.kind === 'uuid') return 122;
  if (recipe.kind === 'base64' || recipe.kind === 'base64url') return encodedByteCount(recipe) * 8;
  return Math.floor(recipe.length * Math.log2(charactersFor(recipe).length));
}

/** `password, 32 characters, alphanumeric (190 bits)`. */
export function describeRecipe(recipe: Recipe): string {
  const alphabet = recipe.kind === 'password' ? `, ${recipe.alphabet}` : '';
  return `${recipe.kind}, ${recipe.length} characters${alphabet} (${entropyBits(recipe)} bits)`;
}

/**
 * The maximum length of a generated value, in characters. It is applied to recipes that are read from
 * custom_metadata, because people can edit those.
 */
export const maxValueLength = 4096;

export const recipeKey = 'chatelaine-recipes';
