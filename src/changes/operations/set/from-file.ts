/** Runs `secret set` with values that the CLI reads itself. */

import type { CommandReply } from '../../../core/cards/card.ts';
import { enterAtPrompt, type TerminalContext, valueFileError, writeEntered } from '../../entry/terminal.ts';
import { planSet, type SetContext, type SetOptions } from './plan.ts';
import { planSetWrite } from './set.ts';
import { type SetState, setType } from './state.ts';

export async function setFromFile(
  context: TerminalContext & SetContext,
  options: SetOptions,
  file: string,
): Promise<CommandReply> {
  const { valueFiles, call } = context;
  if (valueFiles === undefined)
    throw valueFileError('--from-file only works in the CLI', 'Run the command without it.');
  const [key, second] = (await planSet(context, options)).properties.map(({ name }) => name);
  if (key === undefined || second !== undefined)
    throw valueFileError('--from-file sets one key', 'Run the command once for each key.');
  const entered = new Map([[key, await valueFiles.read(file, call)]]);
  return writeEntered(context, valueFiles, entered, (values) =>
    planSetWrite(context, { ...options, keys: [key], values }),
  );
}

/** Returns undefined if there is no prompt. `state` is the plan without the values. */
export function setAtPrompt(
  context: TerminalContext & SetContext,
  options: SetOptions,
  state: SetState,
): Promise<CommandReply | undefined> {
  const { mount, path, properties } = state;
  const keys = properties.map(({ name }) => name);
  const asked = { where: `${mount}/${path}`, keys, shown: { kind: setType.kind, state } };
  return enterAtPrompt(context, asked, (values) => planSetWrite(context, { ...options, path, keys, values }));
}
