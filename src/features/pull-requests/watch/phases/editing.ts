/** Follows a branch on which a person edits an encrypted file. */

import { isKnownError } from '../../../../core/errors.ts';
import { ageKeyRunbook } from '../../../../core/formats/sops/summary.ts';
import type { CommitId } from '../../../../core/names/names.ts';
import { approvalContext, type Proposal } from '../../../../core/ports/git-host.ts';
import { listKeys } from '../../../../core/text.ts';
import { storedText } from '../../../../repository/notes.ts';
import { findLeakedRecipient, readLeakedAgeKeys } from '../../../../workflows/bootstrap/age-key.ts';
import { findLeakSince } from '../../../../workflows/bootstrap/past-leaks.ts';
import { encryptsValues, type StoredProposal } from '../../../../workflows/proposals/proposal.ts';
import { showApproval } from '../../approval.ts';
import { editCard, notPushedCard } from '../../edit-cards.ts';
import { changedKeys, findExposure, isWhole, readFileAt, readRecipientsAt } from '../../encrypted/compare.ts';
import { waitingCard } from '../waiting-cards.ts';
import { notifyOnce, type PhaseContext } from './context.ts';

/** Returns the updated proposal once the person has opened its pull request. */
export async function awaitPullRequest(context: PhaseContext): Promise<StoredProposal | undefined> {
  const { stored, gitHost, gitops, messages, clock, call } = context;
  const { record } = stored;
  const { expiresAt: expires, branch, progress } = record;
  if (Date.parse(expires) <= clock.now()) {
    await messages.showFinal(record, notPushedCard(progress), call);
    await gitops.proposals.forget(stored, call);
    return undefined;
  }
  const pull = await gitHost.newestProposal(branch, call);
  if (pull !== undefined) {
    const proposal = { number: pull.number, url: pull.url };
    return gitops.proposals.change(stored, { ...record, progress: { ...progress, proposal } }, call);
  }
  const leak = await findLeakProblem(context, record.encrypted?.recipients ?? []);
  const head = await gitHost.head(branch, call);
  const ending = await findEnding(context, leak, head);
  if (ending !== undefined) {
    await messages.showFinal(record, notPushedCard(progress, ending), call);
    await gitops.proposals.forget(stored, call);
    return undefined;
  }
  const problem = head && (await findPushedFileProblem(context, head));
  const card = leak
    ? waitingCard(progress, { problem: leak.text, heldStep: 'don’t edit the file yet' })
    : editCard(record, { expires, isPushed: head !== undefined, problem });
  await messages.show(record, card, call);
  if (problem !== undefined) await saveNote(context, problem);
  return undefined;
}

async function findEnding(
  context: PhaseContext,
  leak: FileProblem | undefined,
  pushed: CommitId | undefined,
): Promise<string | undefined> {
  if (leak?.isExposed) return leak.text;
  // After a leaked age key, the runbook changes every ciphertext and no value.
  return pushed !== undefined || context.stored.record.edit?.renewsDataKey
    ? undefined
    : findOvertaken(context);
}

/** Says so if the base branch has meanwhile got new ciphertexts for all the requested keys. */
async function findOvertaken({ stored, gitHost, call }: PhaseContext): Promise<string | undefined> {
  const { object, progress, encrypted } = stored.record;
  const keys = progress.properties;
  if (encrypted === undefined || keys.length === 0) return undefined;
  const head = await gitHost.head(gitHost.base, call);
  if (head === undefined || head === encrypted.base) return undefined;
  const [before, now] = await Promise.all(
    [encrypted.base, head].map((at) => readFileAt(gitHost, object.path, at, call)),
  );
  const changed = isWhole(before) && isWhole(now) ? changedKeys(before, now) : [];
  return keys.every((key) => changed.includes(key))
    ? `Another commit has changed ${listKeys(keys)} in ${object.path}. Run the command again if you still need this change.`
    : undefined;
}

/**
 * Checks an encrypted file's pull request. If the file is missing, not fully encrypted or possibly open to a leaked key,
 * sets the approval status to pending, explains why on the card, and returns true.
 */
export async function blockIfExposed(context: PhaseContext, { head }: Proposal): Promise<boolean> {
  const { stored, gitHost, messages, call } = context;
  const { record } = stored;
  if (!encryptsValues(record.progress)) return false;
  const pushed = head === record.commit ? undefined : await findPushedFileProblem(context, head);
  const problem =
    pushed === undefined
      ? ((await findLeakProblem(context, await recipientsOf(context, head))) ??
        (await findUndoProblem(context)))
      : { text: pushed, isExposed: true };
  if (problem === undefined) return false;
  const description = 'the encrypted file failed validation';
  await showApproval(gitHost, head, { context: approvalContext, state: 'pending', description }, call);
  const { approval: _outdated, ...progress } = record.progress;
  const card = waitingCard(progress, { problem: problem.text, heldStep: 'don’t merge the pull request' });
  await messages.show(record, card, call);
  if (!problem.isExposed) return true;
  await notifyOnce(context, card, `${head} isn’t safe`);
  await saveNote(context, problem.text);
  return true;
}

async function recipientsOf(
  { stored: { record }, gitHost, memory, call }: PhaseContext,
  head: CommitId,
): Promise<readonly string[] | undefined> {
  if (memory.recipients?.at !== head) {
    const all = await readRecipientsAt(gitHost, record.object.path, [head, record.commit], call);
    memory.recipients = { at: head, all };
  }
  return memory.recipients.all?.concat(record.encrypted?.recipients ?? []);
}

interface FileProblem {
  readonly text: string;
  /** False if that is unknown. */
  readonly isExposed: boolean;
}

async function findUndoProblem({
  stored: { record },
  records,
  call,
}: PhaseContext): Promise<FileProblem | undefined> {
  const { encrypted, progress, object, openedAt } = record;
  if (encrypted?.undoes === undefined) return undefined;
  const subject = { target: progress.target, path: object.path, recipients: encrypted.recipients };
  if ((await findLeakSince(records, subject, encrypted.requestedAt ?? openedAt, call)) === 'none')
    return undefined;
  const text = `This undo may bring back a leaked value, because a leak of ${object.path} was reported. Close the pull request, and replace the value.`;
  return { text, isExposed: true };
}

/** An age key may have been reported since the request. */
async function findLeakProblem(
  { stored, records, call }: PhaseContext,
  recipients: readonly string[] | undefined,
): Promise<FileProblem | undefined> {
  try {
    const why = findLeakedRecipient(await readLeakedAgeKeys(records, call), recipients);
    if (why === undefined) return undefined;
    const text = `A new value isn’t safe in ${stored.record.object.path}, because ${why}. Treat any value that was pushed as leaked. Follow ${ageKeyRunbook}, and then ask again.`;
    return { text, isExposed: true };
  } catch (error) {
    if (!isKnownError(error, 'record-rejected')) throw error;
    return {
      text: `Can’t check whether an age key has leaked: ${error.problem}. ${error.next}`,
      isExposed: false,
    };
  }
}

/**
 * Saves a problem with the pushed file as a note, so that all later cards show it too. A leaked value stays in the
 * Git history even after the person pushes a fix.
 */
async function saveNote({ stored, gitops, call }: PhaseContext, problem: string): Promise<void> {
  const { approval: _outdated, ...progress } = stored.record.progress;
  const note = storedText(problem);
  if (progress.notes.includes(note)) return;
  const notes = [...progress.notes, note].slice(-10);
  await gitops.proposals.change(stored, { ...stored.record, progress: { ...progress, notes } }, call);
}

/**
 * Returns a warning if the file on the person's branch is missing, unreadable or not fully encrypted. Threat: they
 * commit the file in plaintext, and its values stay in the Git history even after another push.
 */
async function findPushedFileProblem(
  { stored, gitHost, memory, call }: PhaseContext,
  head: CommitId,
): Promise<string | undefined> {
  if (memory.encryptedAt === head) return undefined;
  const {
    object: { path },
    encrypted,
  } = stored.record;
  try {
    const file = await readFileAt(gitHost, path, head, call);
    if (file === undefined)
      return `${path} is missing from the branch. Restore the file, or close the pull request.`;
    const base = encrypted?.base ?? (await gitHost.head(gitHost.base, call));
    const problem = findExposure(base && (await readFileAt(gitHost, path, base, call)), file);
    if (problem !== undefined)
      return `The pushed version of ${path} is invalid, because ${problem}. If a value was pushed in plaintext, treat it as leaked. Replace it, encrypt the file with sops, and push again.`;
    memory.encryptedAt = head;
    return undefined;
  } catch (error) {
    if (!isKnownError(error, 'forge-unexpected')) throw error;
    return `Can’t read ${path} on the branch: ${error.problem}.`;
  }
}
