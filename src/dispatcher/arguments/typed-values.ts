/**
 * Refuses a command in which the user typed a secret value, before the command is stored, logged or quoted.
 *
 * Threat: other secrets tools take `set NAME KEY VALUE`. Here the value would count as one more key, and end up in a
 * channel, in Vault's metadata or in a pull request.
 */

import type { Action, Card } from '../../core/cards/card.ts';
import { isKnownError } from '../../core/errors.ts';
import { locate, noFocus } from '../../core/names/locate.ts';
import { type Actor, KeyName } from '../../core/names/names.ts';
import { describeExposure } from '../../core/pasted-keys.ts';
import { containsValue, isPasswordLike, isValueInsteadOfName } from '../../core/value-shapes.ts';
import type { Secrets } from '../../permissions/visible-secrets.ts';
import type { SyncedSecret } from '../../ports/secret-sync.ts';
import type { Command } from '../command.ts';
import { fieldsOf } from './fields.ts';
import type { RawArguments } from './raw.ts';

/** The user who typed the command, and the secrets whose names they may use. */
export interface Requester {
  readonly actor: Actor;
  readonly secretsFor: (actor: Actor) => Secrets;
}

/** Whether the command's counterpart in other tools takes a value after the key. */
function invitesValue({ name }: Command): boolean {
  return name === 'secret set' || name === 'secret new';
}

/** Whether any argument looks like a value, and isn't the name of something that the user can see. */
export function hasTypedValue(requester: Requester, command: Command, rawArgs: RawArguments): boolean {
  const suspects = fieldsOf(command).flatMap(({ key, isPositional, isList }) => {
    const words = [rawArgs[key] ?? []].flat().map(String);
    return words.filter(isPositional || isList ? isValueInsteadOfName : containsValue);
  });
  return hasUnknownName(requester, [...suspects, ...misplacedWords(command, rawArgs)]);
}

/** Like `hasTypedValue`, for a line that can't be parsed. The error would quote one of its words. */
export function hasValueAmong(requester: Requester, words: readonly string[], command?: Command): boolean {
  if (command !== undefined && invitesValue(command) && words.some((word) => valueFlag.test(word)))
    return true;
  return hasUnknownName(requester, words.filter(isValueInsteadOfName));
}

/** The flags with which other tools take a value. */
const valueFlag = /^--(?:value|from-literal|body|data|password|token|secret(?:-string)?)(?:=|$)/;

/** The words that are values because of their position: `KEY=VALUE`, or a word after a key that is not a name. */
function misplacedWords(command: Command, rawArgs: RawArguments): readonly string[] {
  if (!invitesValue(command)) return [];
  // `set` looks its keys up in Vault, and never repeats one that isn't there. `new` would create the key.
  const isNew = command.name === 'secret new';
  return keysIn(rawArgs).filter(
    (word, index) =>
      word.includes('=') ||
      (index > 0 && (!KeyName.safeParse(word).success || (isNew && isPasswordLike(word)))),
  );
}

function keysIn({ properties: keys = [] }: RawArguments): readonly string[] {
  return [keys].flat().map(String);
}

/** Whether the arguments may hold a value that only Vault can tell from a key, so that no button may repeat them. */
export function mayHoldValue(command: Command, rawArgs: RawArguments): boolean {
  return command.name === 'secret set' && keysIn(rawArgs).length > 1;
}

function hasUnknownName({ actor, secretsFor }: Requester, words: readonly string[]): boolean {
  if (words.length === 0) return false;
  const known = new Set(unlessRefused(() => secretsFor(actor).all())?.flatMap(namesIn));
  return words.some((word) => !known.has(word) && !word.split(/[/:,]/).every((part) => known.has(part)));
}

function namesIn(secret: SyncedSecret): readonly string[] {
  const { name, targetSecret, reads, template } = secret;
  const { cluster, namespace } = locate(noFocus, secret);
  const inVault = reads.flatMap(({ path, property }) => [
    ...path.split('/'),
    ...(property ? [property] : []),
  ]);
  return [
    ...(cluster ? [cluster] : []),
    namespace,
    name,
    targetSecret,
    ...inVault,
    ...(template?.takes ?? []),
  ];
}

function unlessRefused<T>(lookUp: () => T): T | undefined {
  try {
    return lookUp();
  } catch (error) {
    if (isKnownError(error)) return undefined;
    throw error;
  }
}

/** Repeats none of the user's words, except names that the cluster has. */
export function typedValueCard(requester: Requester, command?: Command, rawArgs: RawArguments = {}): Card {
  const isNew = command?.name === 'secret new';
  const example = isNew ? '/secret new SECRET KEY --kind typed' : '/secret set SECRET KEY';
  return {
    state: 'failure',
    title: 'That looks like a secret value. Chatelaine didn’t use, store or log it',
    lines: [
      describeExposure(requester.actor),
      [
        'Commands never take a value. Run ',
        { command: example },
        ' without it, and Chatelaine will ask you to enter the value on its one-time page or with the Vault CLI.',
      ],
      `Nothing was changed. If it wasn’t a value, reword it${isNew ? ', or add that key in a command of its own' : ''}.`,
    ],
    actions: isNew ? [] : enterValueActions(requester, rawArgs),
  };
}

function enterValueActions({ actor, secretsFor }: Requester, rawArgs: RawArguments): readonly Action[] {
  const secret = unlessRefused(() => secretsFor(actor).identify(String(rawArgs['target'] ?? ''), 'set'));
  if (secret === undefined) return [];
  const names = namesIn(secret.target);
  const key = keysIn(rawArgs)[0]?.split('=')[0];
  const keys = key !== undefined && names.includes(key) && KeyName.safeParse(key).success ? [key] : [];
  return [
    { label: 'Enter a value', command: ['secret set', secret.name, ...keys].join(' '), style: 'primary' },
  ];
}
