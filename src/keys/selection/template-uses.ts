/** Finds the templates that depend on the format of a key's value. */

import { formatObjectName, type KeyName } from '../../core/names/names.ts';
import {
  anyName,
  type SecretRead,
  type SyncedSecret,
  type TemplateUse,
} from '../../core/ports/secret-sync.ts';
import type { SecretValue } from '../../core/secret-value.ts';
import { upperSnakeCase } from '../../core/text.ts';
import type { Refusal } from '../refusals/refusal.ts';
import { charactersFor, type Recipe } from '../values/generate.ts';
import { isNestedKey, type SecretStructure } from './nested.ts';

/** Refuses a random string for a value that a template parses, such as JSON or a list, or that a TLS Secret holds. */
export function checkNotParsed(structure: SecretStructure, key: KeyName): Refusal | undefined {
  const tls = findUser(structure, key, ['tls.crt', 'tls.key']);
  if (tls !== undefined) return { code: 'value-in-tls-secret', target: structure.target, key, reader: tls };
  const reader = findUser(structure, key, ['structure']);
  return reader === undefined ? undefined : { code: 'value-parsed', target: structure.target, key, reader };
}

/** Returns the key of a TLS Secret that would stay as it is, if these keys only change the other one. */
export function findUnchangedTlsKey(
  structure: SecretStructure,
  keys: readonly KeyName[],
): string | undefined {
  return structure.readers.flatMap((reader) => {
    const unchanged = (['tls.crt', 'tls.key'] as const).filter((as) =>
      keys.every((key) => findUser({ ...structure, readers: [reader] }, key, [as]) === undefined),
    );
    return unchanged.length === 1 ? unchanged : [];
  })[0];
}

/** Whether a format has characters with a meaning in URLs, and a template puts the value into one unescaped. */
export function breaksUrl(structure: SecretStructure, key: KeyName, recipe: Recipe): boolean {
  return (
    !/^[\w.~-]+$/.test(charactersFor(recipe)) && findUser(structure, key, ['url', 'url-login']) !== undefined
  );
}

/**
 * Refuses an entered value that would cut the login of a URL short. Elsewhere in a URL, these characters may be
 * intended, as in a path.
 */
export function checkValueFitsUrls(
  structure: SecretStructure,
  key: KeyName,
  value: SecretValue,
): Refusal | undefined {
  const reader = findUser(structure, key, ['url-login']);
  if (reader === undefined || !(['/', '?', '#', ' '] as const).some((character) => value.includes(character)))
    return undefined;
  return { code: 'value-breaks-url', key, reader };
}

/** Returns the name of an ExternalSecret whose template uses the key in one of these ways. */
function findUser(
  { path, tree, readers }: SecretStructure,
  key: KeyName,
  ways: readonly TemplateUse['as'][],
): string | undefined {
  const segments = isNestedKey(tree, key) ? key.split('.') : [key];
  const user = readers.find((reader) => {
    const uses = reader.templateUses?.filter((use) => ways.includes(use.as)) ?? [];
    if (uses.length === 0) return false;
    const inputs = reader.reads
      .filter((read) => (read.path === path || read.how === 'find') && key.startsWith(read.property ?? ''))
      .flatMap((read) => inputPathsOf(read, segments));
    return uses.some((use) => inputs.some((input) => isSameValue(use.path, input, reader)));
  });
  return user && formatObjectName(user);
}

/** Where the key is in a template's input, if this entry reads it. */
function inputPathsOf(read: SecretRead, segments: readonly string[]): readonly (readonly string[])[] {
  const { how, property, selector, secretKey = anyName, version = '0' } = read;
  if (version !== '0') return [];
  const selected = property ?? selector?.replaceAll('\\', '') ?? '';
  const depth = [0, ...segments.map((_, index) => index + 1)].find(
    (length) => segments.slice(0, length).join('.') === selected,
  );
  if (depth === undefined) return [];
  return [[...(how === 'extract' ? [] : [secretKey]), ...segments.slice(depth)]];
}

function isSameValue(
  used: readonly string[],
  input: readonly string[],
  { rewritesKeys }: SyncedSecret,
): boolean {
  return (
    used.length === input.length &&
    used.every((name, index) => {
      const other = input[index] ?? '';
      if (name === other || name === anyName || other === anyName) return true;
      // A rewrite usually adds a prefix or changes the spelling.
      return (
        index === 0 &&
        rewritesKeys === true &&
        `_${upperSnakeCase(name)}`.endsWith(`_${upperSnakeCase(other)}`)
      );
    })
  );
}
