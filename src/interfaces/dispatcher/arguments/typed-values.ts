/**
 * Keeps a secret value that the user typed into a command from being stored, logged or quoted.
 *
 * Threat: other secrets tools take `set NAME KEY VALUE`. Here the value would count as one more key, and end up in a
 * channel, in Vault's metadata or in a pull request.
 */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Card } from '../../../core/cards/card.ts';
import { type Actor, KeyName } from '../../../core/names/names.ts';
import { describeExposure } from '../../../core/pasted-keys.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { type AddNote, omittedWord } from '../../../core/request-notes.ts';
import {
  containsValue,
  isBareId,
  isNameWithId,
  isPasswordLike,
  isValueInsteadOfName,
  isVendorToken,
} from '../../../core/value-shapes.ts';
import type { Secrets } from '../../../engine/permissions/visible-secrets.ts';
import { isFromTerminal } from '../../../engine/records/signature.ts';
import { hasKey, readKeyTree } from '../../../keys/selection/nested.ts';
import type { Command, CommandContext } from '../command.ts';
import { unlessRefused } from '../unless-refused.ts';
import { fieldsOf } from './fields.ts';
import { hasUnlistedKeys, isNameAmong, namesIn } from './known-names.ts';
import type { RawArguments } from './raw.ts';

/** The user who typed the command, and the secrets whose names they may use. */
export interface Requester {
  readonly actor: Actor;
  readonly secretsFor: (actor: Actor) => Secrets;
  /** The secrets of all mounts. Default: those of `secretsFor`. */
  readonly allSecretsFor?: (actor: Actor) => readonly SyncedSecret[];
}

/** The arguments that hold prose, which is only stored and shown. */
const proseKeys: readonly string[] = ['reason', 'note'];

/** Replaces each word of a reason that looks like a value. A command must still run with a trace ID in its reason. */
export function omitValuesFromProse(requester: Requester, rawArgs: RawArguments): RawArguments {
  const isName = isNameFor(requester);
  const omit = (word: string): string =>
    containsValue(word) && !isName(word.replace(/^\W+|\W+$/g, '')) ? omittedWord : word;
  const entries = Object.entries(rawArgs).map(([key, value]) => [
    key,
    proseKeys.includes(key) && typeof value === 'string' ? value.replace(/-----BEGIN[^]*|\S+/g, omit) : value,
  ]);
  return Object.fromEntries(entries) as RawArguments;
}

/** Tells the requester about the words that were left out, or accepted despite their shape. */
export function noteTypedValues(
  requester: Requester,
  command: Command,
  rawArgs: RawArguments,
  addNote: AddNote,
): void {
  if (proseKeys.some((key) => String(rawArgs[key]).includes(omittedWord))) addNote('word-omitted');
  if (doubtfulKeys(requester, command, rawArgs).length > 0) addNote('key-like-value');
}

/** Whether the command's counterpart in other tools takes a value after the key. */
export function invitesValue({ name }: Command): boolean {
  return name === 'secret set' || name === 'secret new';
}

/** Anywhere else, a single word such as `sk-` with an ID is only a name if something has that name. */
function takesUnlistedNames({ name }: Command): boolean {
  return ['secret new', 'secret adopt', 'secret freeze', 'secret thaw'].includes(name);
}

/** Whether a name or a setting looks like a value, and isn't the name of something that the user can see. */
export function hasTypedValue(requester: Requester, command: Command, rawArgs: RawArguments): boolean {
  const suspects = fieldsOf(command).flatMap(({ key, isPositional, isList }) => {
    if (proseKeys.includes(key)) return [];
    if (key === 'properties') return valuesAmongKeys(requester, command, rawArgs);
    const declared = key === 'source' || key === 'typed' ? declaredKeys(requester, command, rawArgs) : [];
    return wordsIn(rawArgs, key)
      .filter((word) => !declared.includes(word.replace(/=(?:enter|generate)$/, '')))
      .filter(isPositional || isList ? isValueInsteadOfName : containsValue)
      .filter((word) => !(isNameWithId(word) && (word.includes('/') || takesUnlistedNames(command))));
  });
  return !suspects.every(isNameFor(requester));
}

/** Like `hasTypedValue`, for a line that can't be parsed. The error would quote one of its words. */
export function hasValueAmong(requester: Requester, words: readonly string[], command?: Command): boolean {
  if (command !== undefined && invitesValue(command) && words.some((word) => valueFlag.test(word)))
    return true;
  return !words.filter(isValueInsteadOfName).every(isNameFor(requester));
}

/** The flags with which other tools take a value. */
const valueFlag = /^--(?:value|from-literal|body|data|password|token|secret(?:-string)?)(?:=|$)/;

/** The keys that are values because of their shape or their position, as in `KEY=VALUE`. */
function valuesAmongKeys(requester: Requester, command: Command, rawArgs: RawArguments): readonly string[] {
  const plausible = [
    ...doubtfulKeys(requester, command, rawArgs),
    ...declaredKeys(requester, command, rawArgs),
  ];
  const isMisplaced = (word: string, index: number): boolean =>
    invitesValue(command) && (word.includes('=') || (index > 0 && !KeyName.safeParse(word).success));
  // Slack's requests are stored before they run, so the usual place of a value can't wait for `hasUnknownKey`.
  const isStoredAsValue = (index: number): boolean =>
    index > 0 && command.name === 'secret set' && requester.actor.surface === 'slack';
  const isLeftToVault = (word: string, index: number): boolean =>
    command.name !== 'secret new' &&
    KeyName.safeParse(word).success &&
    !isVendorToken(word) &&
    !isStoredAsValue(index) &&
    hasUnlistedKeys(visibleSecrets(requester), String(rawArgs['target']));
  return keysIn(rawArgs).filter(
    (word, index) =>
      isMisplaced(word, index) ||
      (isValueInsteadOfName(word) && !plausible.includes(word) && !isLeftToVault(word, index)),
  );
}

/**
 * The keys of `secret new` that may be values, but are plausible names too, until a person says which: a word such as
 * `hunter2`, or keys that are named after IDs from the first one on.
 */
export function doubtfulKeys(
  requester: Requester,
  command: Command,
  rawArgs: RawArguments,
): readonly string[] {
  if (command.name !== 'secret new') return [];
  const [keys, typed] = [keysIn(rawArgs), wordsIn(rawArgs, 'typed')];
  const declared = declaredKeys(requester, command, rawArgs);
  const isName = isNameFor(requester);
  return [
    ...keys.filter((word) => isPasswordLike(word) || (hasId(keys[0]) && hasId(word))),
    ...typed.filter((word) => isPasswordLike(word) || hasId(word)),
  ].filter((word) => !declared.includes(word) && !isName(word));
}

function hasId(word = ''): boolean {
  return isValueInsteadOfName(word) && (isBareId(word) || isNameWithId(word));
}

/**
 * The plausible names that a person has called a key, by choosing a source for it.
 * Threat: an agent that has mistaken a password for a key would repeat the mistake in `--source`.
 */
function declaredKeys(requester: Requester, command: Command, rawArgs: RawArguments): readonly string[] {
  if (command.name !== 'secret new' || isFromTerminal(requester, 'agent')) return [];
  const sources = wordsIn(rawArgs, 'source');
  return [...keysIn(rawArgs), ...wordsIn(rawArgs, 'typed')].filter(
    (word) => (isPasswordLike(word) || hasId(word)) && sources.some((entry) => entry.startsWith(`${word}=`)),
  );
}

/** Whether a key that looks like a value, and that the parser couldn't look up, is missing from Vault too. */
export async function hasUnknownKey(
  requester: Requester,
  command: Command,
  rawArgs: RawArguments,
  context: Pick<CommandContext, 'secrets' | 'vault' | 'call'>,
): Promise<boolean> {
  if (command.name === 'secret new') return false;
  const isName = isNameFor(requester);
  const suspects = keysIn(rawArgs).filter((word) => isValueInsteadOfName(word) && !isName(word));
  if (suspects.length === 0) return false;
  const { paths } = context.secrets.find(String(rawArgs['target']), 'read');
  const trees = await Promise.all(paths.map((path) => readKeyTree(context.vault, path, context.call)));
  return !suspects.every((word) => trees.some((tree) => hasKey(tree, KeyName.parse(word))));
}

function keysIn(rawArgs: RawArguments): readonly string[] {
  return wordsIn(rawArgs, 'properties');
}

function wordsIn(rawArgs: RawArguments, key: string): readonly string[] {
  return [rawArgs[key] ?? []].flat().map(String);
}

/** Returns the arguments without these keys. */
export function withoutKeys(rawArgs: RawArguments, keys: readonly string[]): RawArguments {
  const lists = ['properties', 'typed']
    .filter((field) => field in rawArgs)
    .map((field) => [field, wordsIn(rawArgs, field).filter((key) => !keys.includes(key))] as const);
  return { ...rawArgs, ...Object.fromEntries(lists) };
}

/** Whether the arguments may hold a value that only Vault can tell from a key, so that no button may repeat them. */
export function mayHoldValue(command: Command, rawArgs: RawArguments): boolean {
  const keys = keysIn(rawArgs);
  return (command.name === 'secret set' && keys.length > 1) || keys.some(isValueInsteadOfName);
}

export function visibleSecrets({ actor, secretsFor, allSecretsFor }: Requester): readonly SyncedSecret[] {
  return unlessRefused(() => allSecretsFor?.(actor) ?? secretsFor(actor).all()) ?? [];
}

function isNameFor(requester: Requester): (word: string) => boolean {
  return isNameAmong(() => visibleSecrets(requester));
}

/** Repeats none of the user's words, except names that the cluster has. */
export function typedValueCard(requester: Requester, command?: Command, rawArgs: RawArguments = {}): Card {
  const isNew = command?.name === 'secret new';
  const example = isNew
    ? botCommand('secret new', { target: 'SECRET', properties: ['KEY'], kind: 'typed' })
    : botCommand('secret set', { target: 'SECRET', properties: ['KEY'] });
  return {
    state: 'failure',
    title: 'That looks like a secret value. Chatelaine didn’t use, store or log it',
    lines: [
      describeExposure(requester.actor),
      [
        'Commands never take a value. Run ',
        example,
        ' without it, and Chatelaine will ask you to enter the value on its one-time page or in your terminal.',
      ],
      `Nothing was changed. ${isNew ? howToDeclareKey(requester) : 'If it wasn’t a value, check its spelling.'}`,
    ],
    actions: isNew ? [] : enterValueActions(requester, rawArgs),
  };
}

function howToDeclareKey(requester: Requester): string {
  const who = isFromTerminal(requester, 'agent')
    ? 'ask the user to run the command themselves'
    : 'run the command again';
  return `If it is a key’s name, ${who}, and name that key in \`--source KEY=generate\` or \`--source KEY=enter\` too.`;
}

function enterValueActions({ actor, secretsFor }: Requester, rawArgs: RawArguments): readonly Action[] {
  const secret = unlessRefused(() => secretsFor(actor).identify(String(rawArgs['target'] ?? ''), 'set'));
  if (secret === undefined) return [];
  const names = namesIn(secret.target);
  const key = keysIn(rawArgs)[0]?.split('=')[0];
  const keys = key !== undefined && names.includes(key) && KeyName.safeParse(key).success ? [key] : [];
  return [
    {
      label: 'Enter a value',
      command: botCommand('secret set', { target: secret.name, properties: keys }),
      style: 'primary',
    },
  ];
}
