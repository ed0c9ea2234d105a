/** Builds the Vault CLI commands with which a person writes a value. */

import { type ShellCommand, shell } from '../../core/cards/shell-command.ts';
import { KeyName } from '../../core/names/names.ts';
import type { Tree } from '../../core/ports/vault.ts';
import { type KeyChoice, nestValues } from '../../keys/selection/nested.ts';
import { encodedByteCount, type Recipe } from '../../keys/values/generate.ts';
import type { VersionState } from '../write/state.ts';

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
 * written since. It prompts for the values without echoing them and passes them through pipes, because arguments are
 * visible in the process list and the shell history. All values go into one version. Names need no quoting: their
 * only special shell character is `~`, which matters only at the start of a word.
 */
export function commandByHand(mount: string, writes: readonly CommandWrite[]): ShellCommand {
  return {
    shell: writes.flatMap((each, at) => [at === 0 ? '' : ' && ', ...commandForPath(mount, each).shell]),
  };
}

/** Returns a command that creates a new version with the contents of an earlier version. */
export function restoreCommand(
  { mount, path }: Pick<VersionState, 'mount' | 'path'>,
  version: number,
): ShellCommand {
  return shell`bao kv rollback -mount=${mount} -version=${version} ${path}`;
}

function commandForPath(mount: string, { path, before, properties: keys }: CommandWrite): ShellCommand {
  const where = `-cas=${before} -mount=${mount} ${path}`;
  if (keys.some(({ isNested }) => isNested)) return nestedPatchCommand(where, keys);
  const pipes = keys.map(({ name }, at) => `${name}=@<(printf %s "$V${at}")`);
  return shell`(${keys.map(fillVariable).join(' && ')} && bao kv ${before === 0 ? 'put' : 'patch'} -cas=${before} -mount=${mount} ${path} ${pipes.join(' ')})`;
}

function fillVariable({ name, label = name, recipe }: CommandKey, at: number): string {
  return recipe === undefined
    ? `printf '${label}: ' && IFS= read -rs V${at} && echo && [ -n "$V${at}" ]`
    : `V${at}=$(${generatorOf(recipe)}) && [ \${#V${at}} -eq ${recipe.length} ]`;
}

/** Letters and digits are part of every alphabet. */
function generatorOf(recipe: Recipe): string {
  const { kind, length } = recipe;
  const draw = (characters: string): string =>
    `head -c ${length * 256} /dev/urandom | LC_ALL=C tr -dc ${characters} | cut -c1-${length}`;
  const encode = `head -c ${encodedByteCount(recipe)} /dev/urandom | base64`;
  return {
    password: draw('A-Za-z0-9'),
    hex: draw('a-f0-9'),
    digits: draw('0-9'),
    base64: `${encode} | tr -dc A-Za-z0-9+/=`,
    base64url: `${encode} | tr +/ _- | tr -dc A-Za-z0-9_-`,
    uuid: 'uuidgen | tr A-F a-f',
  }[kind];
}

/**
 * `KEY=VALUE` arguments can only name top-level keys, so jq builds a JSON patch. The values reach it through pipes,
 * never as arguments. Without `-method=patch`, the CLI may fall back to read-then-write, which replaces the whole object.
 */
function nestedPatchCommand(patchArguments: string, keys: readonly KeyChoice[]): ShellCommand {
  const prompts = keys.map(fillVariable);
  const files = keys.map((_key, at) => `--rawfile v${at} <(printf %s "$V${at}")`);
  const patch = nestValues(new Map(keys.map(({ name }, at) => [name, `$v${at}`])), keys);
  const jq = `jq -cn ${files.join(' ')} '${toJqObject(patch)}'`;
  return shell`(${prompts.join(' && ')} && ${jq} | bao kv patch -method=patch ${patchArguments} -)`;
}

/** Formats the patch as a jq object. Key names need no escaping, because they can't contain quotes or backslashes. */
function toJqObject(tree: Tree<string>): string {
  const fields = [...tree].map(
    ([key, child]) => `"${key}": ${typeof child === 'string' ? child : toJqObject(child)}`,
  );
  return `{${fields.join(', ')}}`;
}
