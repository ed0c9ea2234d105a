/** Runs `secret set` with values that the CLI reads itself. */

import type { CommandReply, KeyAssumption } from '../../../core/cards/card.ts';
import { vendorOf } from '../../../keys/answer/assumption.ts';
import { answersAt } from '../../../keys/answer/read.ts';
import { hasKey, readKeyTree } from '../../../keys/selection/nested.ts';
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
  const state = await planSet(context, options);
  const [key, second] = state.properties.map(({ name }) => name);
  if (key === undefined || second !== undefined)
    throw valueFileError('--from-file sets one key', 'Run the command once for each key.');
  const entered = new Map([[key, await valueFiles.read(file, call)]]);
  const vendorKeys = await findVendorKeys(context, state);
  const reply = await writeEntered(context, valueFiles, entered, (values) =>
    planSetWrite(context, { ...options, keys: [key], values }),
  );
  return { ...reply, vendorKeys };
}

/** Returns undefined if there is no prompt. `state` is the plan without the values. */
export async function setAtPrompt(
  context: TerminalContext & SetContext,
  options: SetOptions,
  state: SetState,
): Promise<CommandReply | undefined> {
  const { mount, path, properties } = state;
  const keys = properties.map(({ name }) => name);
  const asked = { where: `${mount}/${path}`, keys, shown: { kind: setType.kind, state } };
  const vendorKeys = await findVendorKeys(context, state);
  const reply = await enterAtPrompt(context, asked, (values) =>
    planSetWrite(context, { ...options, path, keys, values, shownVersion: state.before }),
  );
  return reply && { ...reply, vendorKeys };
}

/** Only a person at a terminal is told about a vendor that the metadata doesn't record. */
async function findVendorKeys(
  context: TerminalContext & SetContext,
  { target, path, before, properties, issued = [] }: SetState,
): Promise<readonly KeyAssumption[]> {
  const { vault, call, replyTo } = context;
  if (replyTo['prompts'] === undefined || before === 0) return [];
  const [metadata, tree] = await Promise.all([vault.metadata(path, call), readKeyTree(vault, path, call)]);
  const keys = properties.flatMap(({ name }) => (hasKey(tree, name) && !issued.includes(name) ? name : []));
  return answersAt(context, { target, path, metadata, tree }, keys)
    .filter(({ oldValue }) => oldValue !== 'revoked')
    .flatMap((each) => vendorOf(each) ?? []);
}
