/** Decides which of an app's first values a person writes with the Vault CLI. */

import { type CommandKey, commandByHand } from '../../../changes/entry/command.ts';
import { commandDeadline } from '../../../changes/entry/wait.ts';
import { renderShellCommand } from '../../../core/cards/shell-command.ts';
import type { Permit } from '../../../core/permit.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { Context } from '../../../engine/operation.ts';
import { inputsAt } from '../../../keys/selection/missing.ts';
import { enteredKeys, type FirstValuesState, namesOfKeys, type PathWrite } from './state.ts';

/** Makes the operation wait for their command. */
export function withVaultCommand(
  { secretSync, clock, actor }: Pick<Context, 'secretSync' | 'clock' | 'actor'>,
  state: FirstValuesState,
  permit: Permit,
): FirstValuesState {
  const paths = state.paths.map((each): PathWrite => {
    const isEarly = secretSync.readersOf(each.path).some((reader) => wouldSyncEarly(reader, each));
    return isEarly ? { ...each, isGeneratedLocally: true } : each;
  });
  const writes = paths
    .filter(({ keys }) => enteredKeys(keys).length > 0)
    .map((each) => ({ ...each, properties: keysOfCommand(each) }));
  const command = renderShellCommand(commandByHand(state.mount, writes, permit));
  return {
    ...state,
    paths,
    byHand: {
      command,
      until: commandDeadline(clock.now()),
      ...(actor.surface === 'slack' && { asksAgain: true }),
    },
  };
}

/** Whether the entered values alone would make a Secret that lacks some of its keys. */
function wouldSyncEarly(reader: SyncedSecret, { path, keys }: PathWrite): boolean {
  const { reads } = reader;
  const generated = namesOfKeys(keys.filter(({ recipe }) => recipe !== undefined));
  if (generated.length === 0 || generated.length === keys.length) return false;
  const required = [
    ...inputsAt(reader, path),
    ...reads.flatMap((read) => (read.path === path && read.property) || []),
  ];
  const readsAll = reads.some(({ how, ...read }) => how === 'find' || (read.path === path && !read.property));
  return readsAll && !generated.some((key) => required.includes(key));
}

export function keysOfCommand({ keys, properties, isGeneratedLocally }: PathWrite): readonly CommandKey[] {
  return (isGeneratedLocally ? keys : enteredKeys(keys)).map(({ name, id, recipe }) => ({
    ...properties.find((each) => each.name === name),
    name,
    label: id,
    recipe,
  }));
}
