/** The part of `secret undo` that restores an encrypted file as a failed replacement found it. */

import type { CommandReply } from '../../../core/cards/card.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { keysOf, readSopsFile, type SopsFile } from '../../../core/formats/sops/summary.ts';
import { KeyName } from '../../../core/names/names.ts';
import type { CommandContext } from '../../../interfaces/dispatcher/command.ts';
import { keysToName } from '../../../workflows/bootstrap/leak-wording.ts';
import { findLeakSince } from '../../../workflows/bootstrap/past-leaks.ts';
import type { BootstrapSecret } from '../../../workflows/bootstrap/secret.ts';
import { requireGitHost, requireProposalServices } from '../../../workflows/proposals/services.ts';
import { recipientsByRule } from '../plan/bootstrap-support.ts';
import { repositoryReader } from '../plan/repository.ts';
import { startProposal } from '../propose/propose.ts';
import { changedKeys, findExposure } from './compare.ts';
import { type FailedReplacement, readFailure } from './failures.ts';
import { locateFile } from './locate.ts';
import { checkEdit, type LocatedFile, stateForEdit } from './plan.ts';

export async function undoFileReplacement(
  routed: CommandContext,
  secret: BootstrapSecret,
  reason: string | undefined,
): Promise<CommandReply> {
  const context = routed.inView(secret.view);
  const located = await locateFile(context, secret);
  const { path } = located.object;
  const failure = await readFailure(context.records, path, context.call);
  if (failure === undefined)
    throw cannotUndo(
      located,
      'Chatelaine only undoes the replacement of a SOPS value that broke a workload, and has no record of one',
    );
  await assertNeverLeaked(context, located, failure);
  const earlier = await readEarlierFile(context, located, failure);
  const keys = changedKeys(earlier.file, located.file).flatMap((key) => KeyName.safeParse(key).data ?? []);
  const edit = await checkEdit(context, located, {
    keys,
    reason: [`Undo pull request #${failure.pullRequest}`, reason ?? []].flat().join(': ').slice(0, 300),
  });
  const state = await stateForEdit(context, edit, [{ path, text: earlier.text }]);
  const encrypted = state.encrypted && { ...state.encrypted, undoes: failure.pullRequest };
  return { operationCard: await startProposal(context, { ...state, encrypted }) };
}

async function assertNeverLeaked(
  { records, call }: CommandContext,
  located: LocatedFile,
  { path, requestedAt, leak: noted }: FailedReplacement,
): Promise<void> {
  const subject = { target: located.name, path, recipients: located.file.recipients };
  const leak = noted === 'none' ? await findLeakSince(records, subject, requestedAt, call) : noted;
  if (leak === 'leaked')
    throw cannotUndo(located, 'the previous value may be one that was reported as leaked');
  if (leak === 'unknown')
    throw cannotUndo(located, 'Chatelaine can’t tell whether the previous value has leaked');
}

async function readEarlierFile(
  context: CommandContext,
  located: LocatedFile,
  { path, base, merged, pullRequest }: FailedReplacement,
): Promise<{ readonly text: string; readonly file: SopsFile }> {
  const { encrypter } = requireProposalServices(context.gitops);
  const at = (commit: FailedReplacement['base']) =>
    repositoryReader(requireGitHost(context), commit, context.call);
  const [text = '', asMerged, ruleThen, ruleNow] = await Promise.all([
    at(base).readFile(path),
    at(merged).readFile(path),
    recipientsByRule(encrypter, at(base), path),
    recipientsByRule(encrypter, located.snapshot.repository, path),
  ]);
  if (asMerged !== located.text)
    throw cannotUndo(located, `${path} has changed since pull request #${pullRequest}`);
  const file = readSopsFile(text);
  if ('problem' in file || findExposure(located.file, file) || file.clear.some(({ section }) => section))
    throw cannotUndo(located, 'the earlier file is damaged, or has a value in plaintext');
  if (!areSame(ruleThen, ruleNow) || !areSame(file.recipients, located.file.recipients))
    throw cannotUndo(located, `the recipients of ${path} or of its rule have changed since`);
  return { text, file };
}

function areSame(one: readonly string[], other: readonly string[]): boolean {
  return new Set(one).symmetricDifference(new Set(other)).size === 0;
}

function cannotUndo({ name: target, file }: LocatedFile, problem: string): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: `undoing the change to ${target}`,
    problem,
    next: say`To give it a new value instead, run ${suggest('secret rotate', { target, properties: keysToName(keysOf(file)) })}.`,
  });
}
