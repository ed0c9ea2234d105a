/** The part of `secret rotate` and `secret set` that replaces values in an encrypted file. */

import { z } from 'zod';
import type { FileReplacement } from '../../../../commands/secret/replace-file.ts';
import { readKeyFiles, requireValueFiles } from '../../../changes/entry/key-files.ts';
import { describeFileNotes } from '../../../changes/entry/terminal.ts';
import type { CommandReply } from '../../../core/cards/card.ts';
import { commandExample } from '../../../core/cards/message.ts';
import { errorBeforeChange } from '../../../core/errors.ts';
import { keysOf } from '../../../core/formats/sops/summary.ts';
import { KeyName } from '../../../core/names/names.ts';
import type { EncryptionRule } from '../../../core/ports/encrypter.ts';
import { listUpTo } from '../../../core/text.ts';
import { unusedFlagLines } from '../../../core/unused-flags.ts';
import { parseStored } from '../../../engine/records/unknown-fields.ts';
import type { CommandContext } from '../../../interfaces/dispatcher/command.ts';
import type { ValueHandler } from '../../../keys/values/request.ts';
import type { ValueSource } from '../../../keys/values/sources.ts';
import { readCatalog } from '../../../workflows/bootstrap/catalog.ts';
import type { BootstrapSecret } from '../../../workflows/bootstrap/secret.ts';
import type { ValueWriter } from '../../feature.ts';
import { chooseSources } from '../new-command/sources.ts';
import { askOnPage, proposeEntered } from '../plan/bootstrap-values.ts';
import { placeholdersFor } from '../plan/new.ts';
import { withCardNotes, withReviewNote } from '../plan/state.ts';
import { startProposal } from '../propose/propose.ts';
import { locateFile } from './locate.ts';
import {
  type CheckedEdit,
  checkEdit,
  findRuleForEdit,
  type LocatedFile,
  planGuidedEdit,
  planReplacement,
} from './plan.ts';

export async function replaceBootstrapSecret(
  routed: CommandContext,
  secret: BootstrapSecret,
  request: FileReplacement,
): Promise<CommandReply> {
  const context = routed.inView(secret.view);
  const located = await locateFile(context, secret);
  const edit = await checkEdit(context, located, {
    keys: chooseKeys(located, request),
    reason: request.reason,
  });
  const rule = await findRuleForEdit(context, edit);
  if (typeof rule === 'string') return guide(context, edit, rule, request);
  if (request.format !== undefined) return generate(context, edit, rule, request.format);
  if (request.fromFile !== undefined) return fromFile(context, edit, rule, request.fromFile);
  return context.valueRequests === undefined
    ? guide(context, edit, 'no-page', request)
    : askForValues(context, edit, rule);
}

/** No error quotes a typed word, because it may be a value. Returns no key for a file that isn't a Secret. */
function chooseKeys(
  { name, file }: LocatedFile,
  { keys: typed, command }: Pick<FileReplacement, 'keys' | 'command'>,
): readonly KeyName[] {
  const all = keysOf(file);
  const usable = all.flatMap((key) => KeyName.safeParse(key).data ?? []);
  if (typed.length > 0 && typed.every((key) => all.includes(key))) return [...new Set(typed)];
  if (typed.length === 0 && file.values.every(({ section }) => section === undefined)) return [];
  if (typed.length === 0 && all.length === 1 && usable.length === 1) return usable;
  throw errorBeforeChange({
    code: typed.length === 0 ? 'bad-argument' : 'no-such-property',
    activity: `changing ${name}`,
    problem: typed.length === 0 ? `${name} has several keys` : `${name} has no encrypted key of that name`,
    next: `Its keys are ${listUpTo(all, 20)}. Name those to replace, as in ${commandExample(command, { target: name, properties: usable.slice(0, 5) })}.`,
    argument: 'properties',
  });
}

async function guide(
  context: CommandContext,
  edit: CheckedEdit,
  cause: Parameters<typeof planGuidedEdit>[2],
  { format, fromFile: file }: FileReplacement,
): Promise<CommandReply> {
  const unused = unusedFlagLines('edited-by-hand', {
    kind: format?.kind !== undefined,
    length: format?.length !== undefined,
    alphabet: format?.alphabet !== undefined,
    'from-file': file !== undefined,
  });
  const state = withCardNotes(await planGuidedEdit(context, edit, cause), unused);
  return { operationCard: await startProposal(context, state) };
}

async function generate(
  context: CommandContext,
  edit: CheckedEdit,
  rule: EncryptionRule,
  format: NonNullable<FileReplacement['format']>,
): Promise<CommandReply> {
  const { name: target, keys } = edit;
  const choices = { target, source: keys.map((key) => `${key}=generate`) };
  // That note suggests a flag of `secret new`. Its warnings are in the pull request's message.
  const addNote: typeof context.addNote = (code, ...names) => {
    if (code !== 'generated-anyway') context.addNote?.(code, ...names);
  };
  const { sources, warnings } = chooseSources(
    { addNote },
    keys,
    { ...format, kind: format.kind ?? 'password' },
    choices,
  );
  const state = await planReplacement(context, edit, { rule, sources });
  return { operationCard: await startProposal(context, warnings.reduce(withReviewNote, state)) };
}

function entered(keys: readonly KeyName[]): readonly ValueSource[] {
  return keys.map((name) => ({ by: 'person', name }));
}

async function fromFile(
  context: CommandContext,
  edit: CheckedEdit,
  rule: EncryptionRule,
  files: readonly string[],
): Promise<CommandReply> {
  const { keys } = edit;
  const read = await readKeyFiles({ ...context, valueFiles: requireValueFiles(context) }, { keys, files });
  const state = await planReplacement(context, edit, {
    rule,
    sources: entered(keys),
    provided: new Map([...read].map(([key, { value }]) => [key, value])),
  });
  return { operationCard: await startProposal(context, withCardNotes(state, describeFileNotes(read))) };
}

/** What is stored while a person enters the values. */
const PageRequest = z.strictObject({
  target: z.string(),
  keys: z.array(KeyName).max(50),
  reason: z.string().optional(),
});

export const replacementKind = 'replace-file';

async function askForValues(
  context: CommandContext,
  edit: CheckedEdit,
  rule: EncryptionRule,
): Promise<CommandReply> {
  const { name: target, keys, reason } = edit;
  const sources = entered(keys);
  const preview = await planReplacement(context, edit, { rule, sources, provided: placeholdersFor(sources) });
  return askOnPage(context, preview, { kind: replacementKind, state: { target, keys, reason } });
}

/** Handles the submitted page. Everything is checked again, because the file or the grants may have changed. */
export function replacementHandler(writer: ValueWriter): ValueHandler {
  return async ({ request, values }, call) => {
    const context = { ...writer, actor: request.actor, requestId: request.requestId, call };
    const { target, keys, reason } = parseStored(PageRequest, request.state);
    const secret = (await readCatalog(context)).secrets.find(({ name }) => name === target);
    if (secret === undefined) throw changedMeanwhile(target, 'can’t be found now');
    const located = await locateFile(context, secret);
    const edit = await checkEdit(context, located, { keys, reason });
    const rule = await findRuleForEdit(context, edit);
    if (typeof rule === 'string')
      throw changedMeanwhile(target, 'has changed, and now has to be edited with sops');
    const state = await planReplacement(context, edit, { rule, sources: entered(keys), provided: values });
    return proposeEntered(writer, request, state, call);
  };
}

function changedMeanwhile(target: string, problem: string): Error {
  return errorBeforeChange({
    code: 'manifest-refused',
    activity: `changing ${target}`,
    problem: `the file of ${target} ${problem}`,
    next: 'Run the command again.',
  });
}
