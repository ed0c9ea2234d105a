/** Builds the Vault CLI commands with which a person writes a value. */

import { type ShellCommand, shell } from '../../core/cards/shell-command.ts';
import { KeyName } from '../../core/names/names.ts';
import type { Permit } from '../../core/permit.ts';
import type { Tree } from '../../core/ports/vault.ts';
import { looksLikeFile } from '../../core/products/private-keys.ts';
import { listKeys } from '../../core/text.ts';
import { type KeyChoice, nestValues } from '../../keys/selection/nested.ts';
import type { Recipe } from '../../keys/values/generate.ts';
import type { VersionState } from '../write/state.ts';
import { fileFunction, generatorFunction, generatorName, promptFunctions } from './prompts.ts';

export interface CommandKey extends KeyChoice {
  /** The name in the prompt, if another path has a key of the same name. */
  readonly label?: KeyName;
  /** Set if the command generates the value. */
  readonly recipe?: Recipe | undefined;
}

interface CommandWrite extends Pick<VersionState, 'path' | 'before'> {
  readonly properties: readonly CommandKey[];
}

/**
 * Returns a command that changes the given keys and leaves the others alone, or creates the path if `before` is 0.
 *
 * The command uses check-and-set, which the mount requires for every write, so it changes nothing if someone else has
 * written since. It collects all values before the first write, and passes them through pipes, because arguments are
 * visible in the process list. Names need no quoting: their only special shell character is `~`, which matters only at
 * the start of a word.
 */
export function commandByHand(mount: string, writes: readonly CommandWrite[], _permit: Permit): ShellCommand {
  const keys = writes.flatMap(({ properties }) => properties);
  const collect = [
    ...promptFunctions,
    ...(keys.some(isFromFile) ? [fileFunction] : []),
    ...new Set(keys.flatMap(({ recipe }) => (recipe ? generatorFunction(recipe) : []))),
    ...keys.map((key) => `${collectorOf(key)} ${key.label ?? key.name}`),
  ];
  const write = writes
    .map((each, at) =>
      commandForPath(mount, each, writes.slice(0, at).flatMap(({ properties }) => properties).length),
    )
    .reduce((all, next) => shell`${all} && ${next}`);
  return shell`bash -c '${collect.join('; ')}; quiet; ${write}'`;
}

/** Explains how that command behaves, and what it requires. A journal of an earlier release has its own command. */
export function commandHelp(command: string, keys: readonly CommandKey[]): string {
  const jq = keys.some(({ isNested }) => isNested) ? ' It requires jq.' : '';
  if (!command.startsWith('bash')) return `Use Bash or Zsh, and enter only one line for each value.${jq}`;
  const files = keys.filter(isFromFile).map(({ name, label = name }) => label);
  const file =
    files.length === 0 ? '' : ` For ${listKeys(files)}, enter the name of a file that has the value.`;
  return `Paste it into Bash, Zsh or fish. It runs Bash, and asks for one line per key without showing it.${file}${jq}`;
}

/** Returns a command that creates a new version with the contents of an earlier version. */
export function restoreCommand(
  { mount, path }: Pick<VersionState, 'mount' | 'path'>,
  version: number,
  _permit: Permit,
): ShellCommand {
  return shell`bao kv rollback -mount=${mount} -version=${version} ${path}`;
}

function isFromFile({ name, recipe }: CommandKey): boolean {
  return recipe === undefined && looksLikeFile(name);
}

function collectorOf(key: CommandKey): string {
  if (key.recipe !== undefined) return generatorName(key.recipe);
  return isFromFile(key) ? 'load' : 'ask';
}

/**
 * `first` is the index of the path's first value. `KEY=VALUE` arguments can only name top-level keys, so jq builds a JSON
 * patch for nested ones. Without `-method=patch`, the CLI may fall back to read-then-write, which replaces the whole object.
 */
function commandForPath(
  mount: string,
  { path, before, properties: keys }: CommandWrite,
  first: number,
): ShellCommand {
  const where = `-cas=${before} -mount=${mount} ${path}`;
  if (keys.some(({ isNested }) => isNested)) {
    const files = keys.map((_key, at) => `--rawfile v${at} <(put ${first + at})`);
    const patch = nestValues(new Map(keys.map(({ name }, at) => [name, `$v${at}`])), keys);
    const filter = toJqObject(patch).replace(/["$]/g, '\\$&');
    return shell`jq -cn ${files.join(' ')} "${filter}" | bao kv patch -method=patch ${where} -`;
  }
  // Standard input also reaches a CLI that runs in a container.
  const pipes = keys.map(({ name }, at) => (at === 0 ? `${name}=-` : `${name}=@<(put ${first + at})`));
  return shell`put ${first} | bao kv ${before === 0 ? 'put' : 'patch'} ${where} ${pipes.join(' ')}`;
}

/** Formats the patch as a jq object. Key names need no escaping, because they can't contain quotes or backslashes. */
function toJqObject(tree: Tree<string>): string {
  const fields = [...tree].map(
    ([key, child]) => `"${key}": ${typeof child === 'string' ? child : toJqObject(child)}`,
  );
  return `{${fields.join(', ')}}`;
}
