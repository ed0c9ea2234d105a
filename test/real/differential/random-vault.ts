/** Generates the Vault contents of one round of the differential test, and the write whose effect is predicted. */

import type { Dice } from '../../load/storm/dice.ts';

export interface VaultSecret {
  readonly path: string;
  /** Versions 1 and 2. The first one lacks a key. */
  readonly versions: readonly [Data, Data];
  readonly tags: Readonly<Record<string, string>>;
}

type Data = Readonly<Record<string, unknown>>;

export interface Contents {
  readonly secrets: readonly VaultSecret[];
  readonly written: VaultSecret;
  /** The written key, as a user names it. */
  readonly key: string;
  /** The merge patch that writes the key. */
  readonly patch: Data;
}

const paths = ['diff/shared', 'diff/app', 'diff/app-db', 'diff/team/api', 'diff/team/worker'];

/** There are few names, so that secrets often have the same key. */
const keys = ['token', 'password', 'user', 'api-key', 'tls.key', 'DB_URL'];

export function chance(dice: Dice, probability: number): boolean {
  return dice.between(0, 1) < probability;
}

export function times<T>(dice: Dice, least: number, most: number, create: (index: number) => T): T[] {
  return Array.from({ length: Math.floor(dice.between(least, most + 1)) }, (_, index) => create(index));
}

/** Values are valid Base64, so that they can be decoded. */
function randomValue(dice: Dice): string {
  return btoa(`value-${Math.floor(dice.between(1e8, 1e9))}`);
}

function randomData(dice: Dice, names: readonly string[]): Data {
  const valueFor = (name: string): unknown => {
    if (name === 'smtp') return { user: randomValue(dice), password: randomValue(dice), port: 587 };
    return name === 'json' ? JSON.stringify({ token: randomValue(dice) }) : randomValue(dice);
  };
  return Object.fromEntries(names.map((name) => [name, valueFor(name)]));
}

function randomSecret(dice: Dice, path: string): VaultSecret {
  const plain = new Set([dice.pick(keys.slice(0, 3)), ...times(dice, 1, 4, () => dice.pick(keys))]);
  const names = [...plain, ...['smtp', 'json'].filter(() => chance(dice, 0.35))];
  return {
    path,
    versions: [randomData(dice, names.slice(0, Math.max(1, names.length - 1))), randomData(dice, names)],
    tags: { stage: dice.pick(['prod', 'test']), user: dice.pick(['a', 'b']) },
  };
}

/** The keys that hold a random value. Nested keys are named like `smtp.password`. */
export function plainKeys(data: Data): readonly string[] {
  return Object.keys(data).flatMap((name) => {
    if (name === 'smtp') return ['smtp.user', 'smtp.password'];
    return name === 'json' ? [] : name;
  });
}

/** Most writes replace a value. Some add a key. */
export function randomContents(dice: Dice): Contents {
  const secrets = paths.map((path) => randomSecret(dice, path));
  const written = dice.pick(secrets);
  const key = dice.pick(chance(dice, 0.15) ? keys : plainKeys(written.versions[1]));
  const value = randomValue(dice);
  const patch = key.startsWith('smtp.') ? { smtp: { [key.slice('smtp.'.length)]: value } } : { [key]: value };
  return { secrets, written, key, patch };
}
