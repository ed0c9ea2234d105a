/** Describes where the values of a new secret come from. */

import { z } from 'zod';
import { ChatelaineError } from '../../core/errors.ts';
import { KeyName } from '../../core/names/names.ts';
import type { MetadataPatch, SecretValues } from '../../core/ports/vault.ts';
import type { Random, SecretValue } from '../../core/secret-value.ts';
import { clearRecipe, type KeyAnswer } from '../answer/answer.ts';
import type { StoredEntries } from '../metadata/lists.ts';
import { isStricter, locationsPatch, readLocations } from '../metadata/locations.ts';
import { keyPairsPatch, recipesPatch } from '../metadata/recipes.ts';
import {
  type Alphabet,
  badOption,
  createRecipe,
  describeRecipe,
  generate,
  type Recipe,
  StoredRecipe,
  type ValueKind,
  valueKinds,
} from './generate.ts';
import {
  createKeyPairRecipe,
  generateKeyPair,
  type KeyPairKind,
  keyPairKinds,
  keyPairNames,
} from './key-pairs.ts';

/** The locations that a generated value can have. */
export const generatedLocations = ['vault-only', 'shared', 'encryption-key'] as const;

type GeneratedLocation = (typeof generatedLocations)[number];

const locationField = {
  /** Absent if it is unknown. */
  location: z.enum(generatedLocations).optional(),
  /** Set if the request gave the location. Without it, a stored `vault-only` may be a guess. */
  isLocationGiven: z.literal(true).optional(),
};

/** Where the value of a requested key comes from. Journals store this, so it never contains a value. */
export const ValueSource = z.discriminatedUnion('by', [
  z.strictObject({
    by: z.literal('recipe'),
    name: KeyName,
    recipe: StoredRecipe,
    /** Set if the request chose the format. */
    isChosen: z.literal(true).optional(),
    ...locationField,
  }),
  /** Two keys that belong together; see key-pairs.ts. */
  z.strictObject({
    by: z.literal('pair'),
    name: KeyName,
    recipe: z
      .strictObject({ kind: z.enum(keyPairKinds), comment: z.string(), user: z.string() })
      .brand<'Cleared'>(),
    ...locationField,
  }),
  z.strictObject({ by: z.literal('person'), name: KeyName }),
]);

export type ValueSource = z.infer<typeof ValueSource>;

export interface ValueSourceOptions {
  readonly kind: ValueSourceKind;
  readonly length?: number | undefined;
  readonly alphabet?: Alphabet | undefined;
  readonly comment?: string | undefined;
  readonly user?: string | undefined;
  /** Keys whose values a person enters, regardless of `kind`. */
  readonly typed?: readonly KeyName[] | undefined;
}

export type ValueSourceKind = (typeof valueSourceKinds)[number];

/** The most keys that a proposal can store and a card can show. */
const maxNewKeys = 50;

/** Throws bad-argument for values that are too easy to guess, and for names that collide. */
export function valueSources(
  keys: readonly KeyAnswer[],
  options: ValueSourceOptions,
): readonly ValueSource[] {
  const entered = (options.typed ?? []).map((name): ValueSource => ({ by: 'person', name }));
  const sources = [...keys.map((answer) => valueSource(answer, options)), ...entered];
  const all = keyNamesOf(sources);
  if (all.length > maxNewKeys) throw tooMany(all.length);
  const duplicate = all.find((name, at) => all.indexOf(name) !== at);
  if (duplicate === undefined) return sources;
  throw badOption(
    'properties',
    `\`${duplicate}\` would be created twice`,
    'Specify each key only once. A key pair creates two keys, each with its own suffix.',
  );
}

function valueSource(
  answer: KeyAnswer,
  { kind, length, alphabet, comment, user }: ValueSourceOptions,
): ValueSource {
  const name = answer.key;
  if (kind === 'typed') return { by: 'person', name };
  if (isKeyPairKind(kind))
    return {
      by: 'pair',
      name,
      recipe: clearRecipe(answer, 'command', createKeyPairRecipe({ kind, comment, user })),
    };
  const isDefault = kind === 'password' && (length ?? alphabet) === undefined;
  const recipe = (isDefault ? answer.format : undefined) ?? createRecipe({ kind, length, alphabet });
  return {
    by: 'recipe',
    name,
    recipe: clearRecipe(answer, 'command', recipe),
    ...(!isDefault && { isChosen: true }),
  };
}

/**
 * Gives each generated value the location that the request names. Threat: a guessed `vault-only` would let a bulk
 * rotation replace the vendor's key that someone enters later.
 */
export function withLocations(
  sources: readonly ValueSource[],
  {
    location,
    database,
  }: { readonly location?: GeneratedLocation | undefined; readonly database?: string | undefined },
): ValueSource[] {
  if (location !== undefined && generatedSources(sources).length === 0) {
    throw badOption(
      'location',
      '`--location` only applies to generated values',
      'Remove `--location`, and classify the keys once they have values.',
    );
  }
  const known = location ?? (database === undefined ? undefined : 'shared');
  return sources.map((each) =>
    each.by === 'person' || known === undefined ? each : { ...each, location: known, isLocationGiven: true },
  );
}

/** The location of each generated key that has one, unless it is a guess. */
export function locationsOf(sources: readonly ValueSource[]): ReadonlyMap<KeyName, GeneratedLocation> {
  return new Map(
    sources.flatMap((each) => {
      if (each.by === 'person') return [];
      const { location, isLocationGiven } = each;
      if (location === undefined || (location === 'vault-only' && !isLocationGiven)) return [];
      return keyNamesOf([each]).map((key) => [key, location] as const);
    }),
  );
}

function isKeyPairKind(kind: ValueKind | KeyPairKind): kind is KeyPairKind {
  return keyPairKinds.some((each) => each === kind);
}

/** The names of all keys, in order; a key pair has two. Throws bad-argument if a name is too long for a suffix. */
export function keyNamesOf(sources: readonly ValueSource[]): readonly KeyName[] {
  return sources.flatMap((each) =>
    each.by === 'pair' ? keyPairNames(each.recipe.kind, each.name) : [each.name],
  );
}

function tooMany(count: number): ChatelaineError {
  return badOption(
    'properties',
    `that would create ${count} keys, and the limit per request is ${maxNewKeys}`,
    'Split them into two requests.',
  );
}

export interface NewValues {
  /** All values, including public keys. */
  readonly values: SecretValues;
  /** The parts that must not leak to the Git host. Public keys are not included. */
  readonly secretParts: ReadonlyMap<KeyName, SecretValue>;
  /** The public keys that people need to copy from the card. */
  readonly publicKeys: readonly PublicKey[];
}

export interface PublicKey {
  readonly name: KeyName;
  readonly text: string;
  /** Tells the user where to install the key. */
  readonly usage: string;
}

/**
 * Says where to install each kind of public key. Only kinds with a short public key are listed and shown on a card.
 * The others span many lines, and no one copies those from a card.
 */
const publicKeyUsages: Partial<Record<KeyPairKind, string>> = {
  ssh: 'must be added to the repository as a deploy key, or to authorized_keys on the server',
  age: 'must be added to .sops.yaml, or wherever you encrypt data for this key',
  wireguard: 'must be added to the other peer’s configuration as PublicKey',
};

/**
 * Generates new values on each call, and adds the values that a person entered. Throws if an entered value is
 * missing.
 */
export async function createValues(
  sources: readonly ValueSource[],
  random: Random,
  entered: SecretValues = new Map(),
): Promise<NewValues> {
  const values = new Map<KeyName, SecretValue>();
  const secretParts = new Map<KeyName, SecretValue>();
  const publicKeys: PublicKey[] = [];
  for (const source of sources) {
    if (source.by === 'pair') {
      const pair = await generateKeyPair(source.recipe, source.name, random);
      for (const [name, value] of pair.values) values.set(name, value);
      for (const [name, value] of pair.secretParts) secretParts.set(name, value);
      const usage = publicKeyUsages[source.recipe.kind];
      if (usage === undefined) continue;
      for (const [name, text] of pair.publicTexts) publicKeys.push({ name, text: text.trim(), usage });
    } else {
      const value = source.by === 'recipe' ? generate(source.recipe, random) : entered.get(source.name);
      if (value === undefined) throw new Error(`no value was entered for ${source.name}`);
      values.set(source.name, value);
      secretParts.set(source.name, value);
    }
  }
  return { values, secretParts, publicKeys };
}

export function userProvidedNames(sources: readonly ValueSource[]): readonly KeyName[] {
  return sources.flatMap((each) => (each.by === 'person' ? [each.name] : []));
}

export function generatedSources(sources: readonly ValueSource[]): readonly ValueSource[] {
  return sources.filter(({ by }) => by !== 'person');
}

export interface ProposedKey {
  readonly key: KeyName;
  /** `password, 32 characters, alphanumeric (190 bits)`, `entered manually`. */
  readonly made?: string;
}

export function describeValueSources(sources: readonly ValueSource[]): readonly ProposedKey[] {
  return sources.flatMap((each): readonly ProposedKey[] => {
    if (each.by === 'person') return [{ key: each.name, made: 'entered manually' }];
    if (each.by === 'recipe') return [{ key: each.name, made: describeRecipe(each.recipe) }];
    const { kind } = each.recipe;
    const [secret, other] = keyPairNames(kind, each.name);
    return kind === 'htpasswd'
      ? [
          { key: secret, made: describeRecipe(createRecipe({})) },
          { key: other, made: `htpasswd entry (bcrypt) for ${each.recipe.user}` },
        ]
      : [
          { key: secret, made: `private key of a pair (${kind})` },
          { key: other, made: 'its public key' },
        ];
  });
}

/** Stores the recipes and locations, so that a rotation needn't ask for them. A stricter stored location stays. */
export function valueSourcesPatch(metadata: StoredEntries, sources: readonly ValueSource[]): MetadataPatch {
  const recipes = new Map<KeyName, Recipe>();
  const keyPairs = new Map<KeyName, KeyPairKind>();
  for (const each of sources) {
    if (each.by === 'recipe') recipes.set(each.name, each.recipe);
    if (each.by === 'pair') keyPairs.set(each.name, each.recipe.kind);
  }
  const chosen = sources.flatMap((each) => (each.by === 'recipe' && each.isChosen ? each.name : []));
  const stored = readLocations(metadata, keyNamesOf(sources));
  const located = [...locationsOf(sources)].filter(
    ([key, location]) => !isStricter(stored.get(key) ?? location, location),
  );
  return {
    ...(located.length === 0 ? {} : locationsPatch(metadata, new Map(located))),
    ...(recipes.size === 0 ? {} : recipesPatch(metadata, recipes, chosen)),
    ...(keyPairs.size === 0 ? {} : keyPairsPatch(metadata, keyPairs)),
  };
}

/** `typed`: a person enters the value. */
export const valueSourceKinds = [...valueKinds, ...keyPairKinds, 'typed'] as const;
