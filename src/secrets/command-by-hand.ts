/** Builds the Vault CLI commands with which a person writes a value. */

import { PropertyName } from '../core/names.ts';
import { nestedPatchCommand } from './nested-patch-command.ts';
import { SetState } from './set-state.ts';

/**
 * The command that changes some properties and leaves their siblings alone, or creates the path if `before`
 * is 0. It names the version that it follows, since the mount requires that for every write, and changes
 * nothing if somebody else has written since. It asks for the values without showing them, and passes them
 * through pipes: arguments could be read in the list of processes and in the shell's history. All values make
 * one version. Names contain no character that is special in a shell, except `~`, which matters only at a
 * word's beginning.
 */
export function commandByHand(
  {
    mount,
    path,
    before,
    properties: keys = [],
  }: Pick<SetState, 'mount' | 'path' | 'before'> & Partial<Pick<SetState, 'properties'>>,
  properties: readonly PropertyName[],
): string {
  if (keys.some(({ isNested }) => isNested))
    return nestedPatchCommand(`-cas=${before} -mount=${mount} ${path}`, keys);
  return typed(`${before === 0 ? 'put' : 'patch'} -cas=${before} -mount=${mount} ${path}`, properties);
}

/** The command that makes a new version with what an earlier one had. */
export function restoreCommand({ mount, path }: Pick<SetState, 'mount' | 'path'>, version: number): string {
  return `bao kv rollback -mount=${mount} -version=${version} ${path}`;
}

/** One value goes through standard input. Several have to be told apart, so each has a pipe of its own. */
function typed(command: string, properties: readonly PropertyName[]): string {
  const [only, ...more] = properties;
  if (more.length === 0) return `(IFS= read -rs V && printf %s "$V" | bao kv ${command} ${only}=-)`;
  const asks = properties.map((name, at) => `printf '${name}: ' && IFS= read -rs V${at} && echo`);
  const pipes = properties.map((name, at) => `${name}=@<(printf %s "$V${at}")`);
  return `(${asks.join(' && ')} && bao kv ${command} ${pipes.join(' ')})`;
}
