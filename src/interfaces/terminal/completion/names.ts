/** Completes the names of namespaces, secrets and keys. The scripts ask for them with `chatelaine __complete`. */

import type { Call } from '../../../core/async/call.ts';
import {
  applyNamespaceFlag,
  argumentAt,
  splitNamespaces,
  subjectOf,
} from '../../dispatcher/arguments/namespace-flag.ts';
import { commandNamed } from '../../dispatcher/arguments/parse.ts';
import { parseWords } from '../../dispatcher/arguments/parse-words.ts';
import type { RawArguments } from '../../dispatcher/arguments/raw.ts';
import type { Command } from '../../dispatcher/command.ts';
import type { Dispatcher } from '../../dispatcher/dispatcher-interface.ts';
import { localActor } from '../local-actor.ts';

type Source = Pick<Dispatcher, 'commands' | 'choices'>;

type Choose = (field: 'target' | 'properties', rawArgs?: RawArguments) => Promise<readonly string[]>;

/** Returns the names that the CLI's user may see, and that start with the last word. */
export async function completeNames(
  source: Source,
  words: readonly string[],
  call: Call,
): Promise<readonly string[]> {
  const typed = words.flatMap((word) => word.split(/(?<=^--namespace)=/));
  // This command's form suggests every secret and key.
  const command = commandNamed(source.commands, ['secret', 'uses']);
  if (command === undefined) return [];
  const request = { command, typed: '', actor: localActor('terminal'), limit: Infinity, call };
  const choose: Choose = async (field, rawArgs = {}) =>
    (await source.choices({ ...request, field, rawArgs })).map(({ value }) => value);
  const names = await candidates(source.commands, typed.slice(0, -1), choose);
  // Threat: a name from the cluster has shell syntax, which bash would insert without quotes.
  return [...new Set(names)].filter(
    (name) => name.startsWith(typed.at(-1) ?? '') && /^[\w.][\w.:/-]*$/.test(name),
  );
}

async function candidates(
  commands: readonly Command[],
  before: readonly string[],
  choose: Choose,
): Promise<readonly string[]> {
  const {
    words,
    namespaces: [namespace],
  } = splitNamespaces(commands, before);
  const command = commandNamed(commands, words);
  if (command === undefined || subjectOf(command) === undefined) return [];
  if (namespace === '')
    return (await choose('target')).map(namespaceOf).filter((name) => !name.includes(':'));
  const argument = argumentAt(command, [...words, 'name'], words.length);
  if (argument === command.positional[0]) return subjects(command, await choose('target'), namespace);
  const applied = applyNamespaceFlag(commands, before);
  if (argument === undefined || 'problem' in applied) return [];
  return choose('properties', parseWords(command, applied.words.slice(2), () => true).rawArgs);
}

function subjects(
  command: Command,
  secrets: readonly string[],
  namespace: string | undefined,
): readonly string[] {
  if (namespace !== undefined)
    return secrets
      .filter((name) => namespaceOf(name) === namespace)
      .map((name) => name.slice(namespace.length + 1));
  return subjectOf(command) === 'scope' ? [...secrets.map(namespaceOf), ...secrets] : secrets;
}

function namespaceOf(secret: string): string {
  return secret.slice(0, secret.indexOf('/'));
}
