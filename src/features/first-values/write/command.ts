/** Decides which of an app's first values a person writes with `chatelaine write`. */

import { type LineContext, writeCommand } from '../../../changes/entry/command.ts';
import type { LineKey } from '../../../changes/entry/line.ts';
import { commandDeadline } from '../../../changes/entry/wait.ts';
import { renderShellCommand } from '../../../core/cards/shell-command.ts';
import type { Permit } from '../../../core/permit.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { Context } from '../../../engine/operation.ts';
import { inputsAt } from '../../../keys/selection/missing.ts';
import { enteredKeys, type FirstValuesState, namesOfKeys, type PathWrite } from './state.ts';

/** Makes the operation wait for their command. `request` is its ID. */
export async function withVaultCommand(
  context: LineContext & Pick<Context, 'secretSync' | 'clock'>,
  state: FirstValuesState,
  request: string,
  permit: Permit,
): Promise<FirstValuesState> {
  const { secretSync, clock } = context;
  const paths = state.paths.map((each): PathWrite => {
    const isEarly = secretSync.readersOf(each.path).some((reader) => wouldSyncEarly(reader, each));
    return isEarly ? { ...each, isGeneratedLocally: true } : each;
  });
  return {
    ...state,
    paths,
    byHand: {
      command: await commandForPaths(context, paths, request, permit),
      until: commandDeadline(clock.now()),
      asksAgain: true,
    },
  };
}

/** Returns the line for the paths that have entered keys, as a journal stores it. */
export async function commandForPaths(
  context: LineContext,
  paths: readonly PathWrite[],
  request: string,
  permit: Permit,
): Promise<string> {
  const writes = paths
    .filter(({ keys }) => enteredKeys(keys).length > 0)
    .map((each) => ({ path: each.path, after: each.before, keys: keysOfCommand(each) }));
  return renderShellCommand(await writeCommand(context, { writes, request }, permit));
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

export function keysOfCommand({ keys, properties, isGeneratedLocally }: PathWrite): readonly LineKey[] {
  return (isGeneratedLocally ? keys : enteredKeys(keys)).map(({ name, recipe }) => ({
    ...properties.find((each) => each.name === name),
    name,
    recipe,
  }));
}
