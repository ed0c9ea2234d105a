/** Decides which keys of a path a command may write. */

import { botCommand } from '../../core/cards/bot-command.ts';
import { commandExample, joinMessages, Message, say, suggest } from '../../core/cards/message.ts';
import { closestMatch } from '../../core/closest-match.ts';
import { type ErrorDetails, errorBeforeChange } from '../../core/errors.ts';
import { type Actor, KeyName, type VaultPath } from '../../core/names/names.ts';
import { describeExposure } from '../../core/pasted-keys.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { describeUnsupportedKeys } from '../../core/reasons/unsupported-names.ts';
import { listKeys } from '../../core/text.ts';
import { maySupply, type Secret } from '../../engine/permissions/visible-secrets.ts';
import type { WriteAction } from '../refusals/refusal.ts';
import { findVaultKeys } from './key-names.ts';
import { inputsAt } from './missing.ts';
import { explainUnknownKeys } from './unsupported-paths.ts';

/**
 * The keys of a path that ExternalSecrets refer to by name. Only these may be created: any other name would be a
 * mistake, or would reach apps without approval. `smtp.password` is left out if the key `smtp` exists, because it may
 * be read from the JSON in `smtp`.
 */
export function keysNamedByReaders(
  readers: readonly SyncedSecret[],
  path: VaultPath,
  existing: readonly KeyName[],
): readonly KeyName[] {
  const names = readers.flatMap(({ reads }) =>
    reads.flatMap((read) =>
      read.how === 'data' && read.path === path && read.property !== undefined ? [read.property] : [],
    ),
  );
  return names.filter((name) => !existing.some((each) => name.startsWith(`${each}.`)));
}

/**
 * The names used in the templates of ExternalSecrets that extract the whole path. Some may be unrelated string
 * literals, so use the result only to confirm a name that a user requested.
 */
export function keysUsedByTemplates(readers: readonly SyncedSecret[], path: VaultPath): readonly KeyName[] {
  return readers
    .filter(({ reads }) => reads.some((read) => read.how === 'extract' && read.path === path))
    .flatMap((reader): readonly string[] => reader.template?.takes ?? inputsAt(reader, path))
    .flatMap((name) => KeyName.safeParse(name).data ?? []);
}

/** False only if the ExternalSecret names every key that it reads. */
export function mayRead({ reads }: SyncedSecret, key: KeyName): boolean {
  return reads.some(
    (read) => read.property === undefined || maySupply(read, key) || read.property.startsWith(`${key}.`),
  );
}

interface KeySelection {
  readonly secret: Secret;
  readonly keys: readonly KeyName[];
  /** The keys that exist in the path. */
  readonly existing: readonly KeyName[];
  /** Those whose names the bot can't handle. */
  readonly unsupported?: readonly string[];
  /** Keys that don't exist yet but may also be written. */
  readonly expected?: readonly KeyName[];
  /** `kv/media/jellyfin` */
  readonly where: string;
  readonly mount: string;
  readonly action: WriteAction;
  readonly actor: Actor;
}

/** The wording of errors. `kind` is for the `/secret new` command that they suggest if nothing reads a key. */
export const actionWording = {
  rotate: { activity: 'rotating', kind: undefined },
  set: { activity: 'setting', kind: 'typed' },
} as const;

/**
 * Returns the requested keys or, if none were named, the only existing or expected key that the secret reads. Otherwise
 * throws no-such-property, with the possible keys as candidates.
 */
export function chooseKeys(choice: KeySelection): readonly KeyName[] {
  const { keys, existing, expected = [], secret, action } = choice;
  const all = [...new Set([...existing, ...expected])];
  const unknown = keys.filter((name) => !all.includes(name));
  // Other apps may have their own keys in the same path.
  const read = all.filter((name) => expected.includes(name) || mayRead(secret.target, name));
  const offered = read.length === 0 ? all : read;
  const chosen = keys.length === 0 && offered.length === 1 ? offered : keys;
  if (unknown.length === 0 && chosen.length > 0) return [...new Set(chosen)];
  const { problem, next } =
    unknown.length > 0
      ? explainUnknownKeys(
          secret.target,
          choice.mount,
          unknown,
          unsupportedKeys(choice, unknown) ?? unknownKeys(choice, unknown, all),
        )
      : noneNamed(choice, offered);
  throw errorBeforeChange({
    code: 'no-such-property',
    activity: `${actionWording[action].activity} ${secret.name}`,
    problem,
    next,
    candidates: keys.length === 0 ? offered : all,
    argument: 'properties',
  });
}

type MissingChoice = Pick<ErrorDetails, 'problem' | 'next'>;

/**
 * Whether a word that names no key may be a value, as in `set NAME VALUE` or `rotate NAME KEY VALUE`. Such a word is
 * never repeated, because a made-up password looks like any name.
 */
export function mayBeValue(action: string, typed: readonly KeyName[], unknown: readonly KeyName[]): boolean {
  return action === 'set' || typed.slice(1).some((word) => unknown.includes(word));
}

export function adviceIfValue(actor: Actor): string {
  return `If that was a value: ${describeExposure(actor)} Name only the key, and Chatelaine will ask for the value on its one-time page or in your terminal.`;
}

/** Adding the requested key would leave the value that was meant behind. */
function unsupportedKeys(
  { where, existing, unsupported = [] }: KeySelection,
  unknown: readonly KeyName[],
): MissingChoice | undefined {
  const closest = unknown.map((name) => closestMatch(name, [...existing, ...unsupported]));
  const meant = unsupported.filter((name) => closest.includes(name));
  if (meant.length === 0) return undefined;
  return {
    problem: `${where} has no key with that name, only one with a similar name`,
    next: `${describeUnsupportedKeys(where, meant)} Rename it in Vault.`,
  };
}

function unknownKeys(
  { secret, where, action, actor, keys }: KeySelection,
  unknown: readonly KeyName[],
  all: readonly KeyName[],
): MissingChoice {
  const inVault = keys.flatMap((name) => {
    const others = unknown.includes(name) ? findVaultKeys(secret.target, name) : [];
    return others.length > 0 ? others : name;
  });
  if (inVault.every((name) => all.includes(name)))
    return {
      problem: `${where} has ${listKeys(unknown)} under another name`,
      next: say`To use the name in Vault, run ${suggest(`secret ${action}`, { target: secret.name, properties: inVault })}`,
    };
  if (mayBeValue(action, keys, unknown)) {
    const meant = findMistypedKey(keys, all);
    if (meant !== undefined)
      return { problem: `${where} has no key with that name`, next: `Did you mean ${meant}?` };
    const known = keys.filter((name) => all.includes(name));
    const enter =
      known.length === 0 && all.length > 1
        ? chooseKeyAdvice(secret.name, 'set', all)
        : say`To enter a value, run ${suggest('secret set', { target: secret.name, properties: known })}.`;
    return {
      problem: `${where} has no key with ${keys.length === 1 ? 'that name' : 'one of those names'}`,
      next: say`${suggestKeys(unknown, all)}${adviceIfValue(actor)} ${enter} To add a new key, run ${suggestNewKey(secret, action, 'KEY')}`,
    };
  }
  return {
    problem: `${where} has no ${unknown.length === 1 ? 'key' : 'keys'} named ${listKeys(unknown)}`,
    next: say`${suggestKeys(unknown, all)}To add a new key, run ${suggest('secret new', { target: secret.name, properties: unknown, kind: actionWording[action].kind })}`,
  };
}

function noneNamed(
  { secret, expected = [], where, action }: KeySelection,
  all: readonly KeyName[],
): MissingChoice {
  if (all.length === 0) {
    return {
      problem: `${where} doesn’t have any keys yet`,
      next: say`To add the first key, run ${suggestNewKey(secret, action, 'NAME')}`,
    };
  }
  const missing = expected.length === 0 ? '' : ` Vault has no value for ${expected.join(', ')} yet.`;
  return {
    problem: `this secret has ${all.length} keys, and you didn’t specify one`,
    next: say`${chooseKeyAdvice(secret.name, action, all)}${missing}`,
  };
}

export function chooseKeyAdvice(target: string, action: WriteAction, all: readonly KeyName[]): Message {
  const command = (name: string) => suggest(`secret ${action}`, { target, properties: [name] });
  const choices =
    all.length > 5
      ? `${command('KEY').text} with one of these: ${all.join(', ')}`
      : joinMessages(all.map(command), ' or ');
  return say`To choose a key, run ${choices}.`;
}

/** The button leaves out the placeholder, so its form asks for the key. */
function suggestNewKey({ name }: Secret, action: WriteAction, placeholder: string): Message {
  const { kind } = actionWording[action];
  return new Message(commandExample('secret new', { target: name, properties: [placeholder], kind }), {
    suggestions: [botCommand('secret new', { target: name, kind })],
  });
}

function suggestKeys(unknown: readonly KeyName[], all: readonly KeyName[]): string {
  const similar = similarKeys(unknown, all);
  if (similar !== undefined) return `Did you mean ${similar.join(', ')}? `;
  return all.length === 0 ? '' : `Available keys: ${all.join(', ')}. `;
}

/** Undefined unless each word is like a key. Several words can be parts of one, as in `api key`. */
export function similarKeys(typed: readonly string[], all: readonly string[]): readonly string[] | undefined {
  const similar = typed.flatMap((name) => similarKey(name, all) ?? []);
  return similar.length === typed.length ? [...new Set(similar)] : undefined;
}

/** Also finds a key whose name has more words, such as OPENAI_API_KEY for OPENAI_KEY. */
export function similarKey(typed: string, all: readonly string[]): string | undefined {
  const wordsOf = (name: string): readonly string[] => name.toLowerCase().split(/[-_.]/);
  const [only, another] = all.filter((key) => wordsOf(typed).every((word) => wordsOf(key).includes(word)));
  return closestMatch(typed, all) ?? (another === undefined ? only : undefined);
}

/** Only a single name of several words counts, because `password1` is a likelier value than a typo. */
export function findMistypedKey(
  [typed = '', another]: readonly string[],
  all: readonly string[],
): string | undefined {
  return another === undefined && /[-_]/.test(typed) ? similarKey(typed, all) : undefined;
}
