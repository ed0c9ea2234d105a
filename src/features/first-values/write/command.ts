/** Builds the one Vault CLI command with which a person writes the entered values of an app. */

import { commandByHand } from '../../../changes/write/command-by-hand.ts';
import { renderShellCommand, type ShellCommand, shell } from '../../../core/cards/shell-command.ts';
import type { SecretSync, SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { encodedByteCount, type Recipe } from '../../../keys/values/generate.ts';
import type { OfferedKey } from '../offer/keys.ts';
import { enteredKeys, type FirstValuesState, namesOfKeys, type PathWrite } from './state.ts';

const timeoutMs = 60 * 60_000;

/** Makes the operation wait for that command. */
export function withVaultCommand(
  secretSync: Pick<SecretSync, 'readersOf'>,
  state: FirstValuesState,
  now: number,
): FirstValuesState {
  const paths = state.paths.map((each): PathWrite => {
    const isEarly = secretSync.readersOf(each.path).some((reader) => wouldSyncEarly(reader, each));
    return isEarly ? { ...each, isGeneratedLocally: true } : each;
  });
  const command = paths
    .filter(({ keys }) => enteredKeys(keys).length > 0)
    .map((each) => renderShellCommand(commandForPath(state.mount, each)))
    .join(' && ');
  return { ...state, paths, byHand: { command, until: new Date(now + timeoutMs).toISOString() } };
}

/** Whether the entered values alone would make a Secret that lacks some of its keys. */
function wouldSyncEarly({ reads, templateInputs = [] }: SyncedSecret, { path, keys }: PathWrite): boolean {
  const generated = namesOfKeys(keys.filter(({ recipe }) => recipe !== undefined));
  if (generated.length === 0 || generated.length === keys.length) return false;
  const required = [
    ...templateInputs,
    ...reads.flatMap((read) => (read.path === path && read.property) || []),
  ];
  const readsAll = reads.some(({ how, ...read }) => how === 'find' || (read.path === path && !read.property));
  return readsAll && !generated.some((key) => required.includes(key));
}

/** Values only pass through variables and pipes, as in `commandByHand`. An empty one ends the command. */
function commandForPath(mount: string, write: PathWrite): ShellCommand {
  const { path, before, properties, isGeneratedLocally } = write;
  const keys = isGeneratedLocally ? write.keys : enteredKeys(write.keys);
  const own = properties.filter(({ name }) => namesOfKeys(keys).includes(name));
  if (own.some(({ isNested }) => isNested))
    return commandByHand({ mount, path, before, properties: own }, namesOfKeys(keys));
  const pipes = keys.map(({ name }, at) => `${name}=@<(printf %s "$V${at}")`);
  const verb = before === 0 ? 'put' : 'patch';
  return shell`(${keys.map(fillVariable).join(' && ')} && bao kv ${verb} -cas=${before} -mount=${mount} ${path} ${pipes.join(' ')})`;
}

function fillVariable({ id, recipe }: OfferedKey, at: number): string {
  return recipe === undefined
    ? `printf '${id}: ' && IFS= read -rs V${at} && echo && [ -n "$V${at}" ]`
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
