/** Runs `secret set` with values that the CLI reads itself. */

import type { CommandReply, KeyAssumption } from '../../../core/cards/card.ts';
import { vendorOf } from '../../../keys/answer/assumption.ts';
import { answersAt } from '../../../keys/answer/read.ts';
import { hasKey, readKeyTree } from '../../../keys/selection/nested.ts';
import { readKeyFiles, requireValueFiles } from '../../entry/key-files.ts';
import { enterAtPrompt, type TerminalContext, writeEntered } from '../../entry/terminal.ts';
import { planSet, type SetContext, type SetOptions } from './plan.ts';
import { planSetWrite } from './set.ts';
import { type SetState, setType } from './state.ts';

export async function setFromFile(
  context: TerminalContext & SetContext,
  options: SetOptions,
  files: readonly string[],
): Promise<CommandReply> {
  const valueFiles = requireValueFiles(context);
  const state = await planSet(context, options);
  const keys = state.properties.map(({ name }) => name);
  // The files follow the order of the typed keys, which the plan needn't keep.
  const named = options.keys.length > 1 ? options.keys : keys;
  const entered = await readKeyFiles({ ...context, valueFiles }, { keys: named, files });
  const vendorKeys = await findVendorKeys(context, state);
  const reply = await writeEntered(context, valueFiles, entered, (values) =>
    planSetWrite(context, { ...options, keys, values }),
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
