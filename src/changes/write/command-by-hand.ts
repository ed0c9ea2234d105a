/** Builds the Vault CLI commands with which a person writes a value. */

import { type ShellCommand, shell } from '../../core/cards/shell-command.ts';
import { KeyName } from '../../core/names/names.ts';
import type { Tree } from '../../core/ports/vault.ts';
import { type KeyChoice, nestValues } from '../../keys/selection/nested.ts';
import type { VersionState } from './state.ts';

/**
 * Returns a command that changes the given keys and leaves the others alone, or creates the path if `before` is 0.
 *
 * The command uses check-and-set, which the mount requires for every write, so it changes nothing if someone else has
 * written since. It prompts for the values without echoing them and passes them through pipes, because arguments are
 * visible in the process list and the shell history. All values go into one version. Names need no quoting: their
 * only special shell character is `~`, which matters only at the start of a word.
 */
export function commandByHand(
  {
    mount,
    path,
    before,
    properties: keys = [],
  }: Pick<VersionState, 'mount' | 'path' | 'before'> & { readonly properties?: readonly KeyChoice[] },
  names: readonly KeyName[],
): ShellCommand {
  if (keys.some(({ isNested }) => isNested))
    return nestedPatchCommand(`-cas=${before} -mount=${mount} ${path}`, keys);
  return withPrompts(`${before === 0 ? 'put' : 'patch'} -cas=${before} -mount=${mount} ${path}`, names);
}

/** Returns a command that creates a new version with the contents of an earlier version. */
export function restoreCommand(
  { mount, path }: Pick<VersionState, 'mount' | 'path'>,
  version: number,
): ShellCommand {
  return shell`bao kv rollback -mount=${mount} -version=${version} ${path}`;
}

/**
 * Wraps a `bao kv` command so that it prompts for the values. A single value is passed on standard input. With
 * several values, each gets its own pipe.
 */
function withPrompts(command: string, keys: readonly KeyName[]): ShellCommand {
  const [only = '', ...more] = keys;
  if (more.length === 0) return shell`(IFS= read -rs V && printf %s "$V" | bao kv ${command} ${only}=-)`;
  const asks = keys.map((name, at) => `printf '${name}: ' && IFS= read -rs V${at} && echo`);
  const pipes = keys.map((name, at) => `${name}=@<(printf %s "$V${at}")`);
  return shell`(${asks.join(' && ')} && bao kv ${command} ${pipes.join(' ')})`;
}

/**
 * `KEY=VALUE` arguments can only name top-level keys, so jq builds a JSON patch. The values reach it through pipes,
 * never as arguments. Without `-method=patch`, the CLI may fall back to read-then-write, which replaces the whole object.
 */
function nestedPatchCommand(patchArguments: string, keys: readonly KeyChoice[]): ShellCommand {
  const prompts = keys.map(({ name }, at) => `printf '${name}: ' && IFS= read -rs V${at} && echo`);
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
