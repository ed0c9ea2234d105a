/**
 * Verifies a merge before anything changes in Vault. The base branch must contain the change, and a second person must
 * have approved it.
 */

import type { Call } from '../../../core/async/call.ts';
import { isSameLogin, RepoPath } from '../../../core/names/git.ts';
import { dayMs } from '../../../core/time.ts';
import type { Proposal } from '../../../ports/git-host.ts';
import { type ApprovalStatus, firstApproval, readApproval } from '../../approval.ts';
import type { UnverifiedMerge } from '../../phase.ts';
import type {
  ProposalProgress,
  ProposalRecord,
  RevisionSummary,
  StepProgress,
  StoredProposal,
} from '../../proposal.ts';
import { findUnapprovedEdit } from '../../revisions/approval.ts';
import { readRevision } from '../../revisions/follow.ts';
import {
  type Revision,
  revisedCommit,
  revisedProgress,
  summarizeRevision,
} from '../../revisions/revision.ts';
import type { ProposalServices } from '../../services.ts';
import { describeUnapprovedEdit } from '../edit-wording.ts';
import {
  abandonedMergeCard,
  heldMergeCard,
  heldMergeNotice,
  type MergeProblem,
  unapprovedEditMerge,
  unapprovedMerge,
  unfollowedEdit,
} from '../merge-cards.ts';
import type { ProposalMessages } from '../messages.ts';
import { isDueToExpire, type ProposalWatchOptions } from '../options.ts';
import { discardRebase } from '../rebase.ts';

interface MergedProposal extends UnverifiedMerge {
  readonly stored: StoredProposal;
}

/**
 * Returns the proposal with the merge recorded as verified. Returns undefined if verification failed, so that the
 * proposal is waiting for a fix or was abandoned. Also returns undefined if someone else changed the record in the
 * meantime.
 */
export async function verifyMerge(
  options: ProposalWatchOptions,
  messages: ProposalMessages,
  merge: MergedProposal,
  call: Call,
): Promise<StoredProposal | undefined> {
  const { clock, gitHost, gitops } = options;
  const { stored, pull, commit } = merge;
  const { record } = stored;
  const merged = {
    state: 'done' as const,
    text: `merged${mergedBy(pull, gitops)} as ${commit.slice(0, 7)}`,
  };
  const { approval, revision, revised, problem: reviewProblem } = await readReview(options, merge, call);
  const progress: ProposalProgress = { ...record.progress, approval, merged };
  const expiresAt = new Date(clock.now() + gitops.expiryDays * dayMs).toISOString();
  const problem =
    (await findBaseProblem(options, merge, call)) ??
    (await findRevert(options, { ...merge, revised }, call)) ??
    reviewProblem;
  if (problem !== undefined) {
    const held = {
      ...record,
      progress,
      revised,
      expiresAt: merge.name === 'merged' ? expiresAt : record.expiresAt,
    };
    await holdMerge(options, messages, { ...merge, held, problem }, call);
    return undefined;
  }
  if (record.edit === undefined) await discardRebase(gitHost, record, call);
  const { revised: _summary, ...final } = revision?.state === 'followed' ? revision.record : record;
  // Saving `merged` frees the secret's name for another proposal, and lets people enter the missing values.
  const verified = { ...final, progress: { ...final.progress, approval, merged }, merged: commit, expiresAt };
  return gitops.proposals.change(stored, verified, call);
}

interface MergedEdit {
  readonly revision?: Revision;
  readonly revised?: RevisionSummary | undefined;
}

/** Reads the approval and the edit. `problem` is set unless the edit can be followed, and the approval covers it. */
async function readReview(
  options: ProposalWatchOptions,
  merge: MergedProposal,
  call: Call,
): Promise<MergedEdit & { readonly approval: StepProgress; readonly problem: MergeProblem | undefined }> {
  const {
    stored: { record },
    pull,
  } = merge;
  const { step, blocksVault, approved } = await readMergeApproval(options, merge, call);
  const edit = await readMergedEdit(options, merge, blocksVault, call);
  if (blocksVault) return { ...edit, approval: step, problem: unapprovedMerge(record.progress, pull.head) };
  const { revised } = edit;
  const unapproved =
    approved &&
    (await findUnapprovedEdit(options, { ...record, revised }, { pull, approval: approved }, call));
  if (unapproved === undefined) return { ...edit, approval: step, problem: unfollowedEdit(edit.revision) };
  const approval = { state: 'working' as const, text: describeUnapprovedEdit(unapproved) };
  return { ...edit, approval, problem: unapprovedEditMerge(unapproved, revised) };
}

/** An unapproved merge can be held for days, so its summary is reused. Writes to Vault never rely on a summary. */
async function readMergedEdit(
  options: ProposalWatchOptions,
  { stored: { record }, pull, commit }: MergedProposal,
  isUnapproved: boolean,
  call: Call,
): Promise<MergedEdit> {
  if (revisedCommit(record, pull) === undefined) return {};
  if (isUnapproved && record.revised?.commit === commit) return { revised: record.revised };
  const revision = await readRevision(options, record, pull, call);
  return { revision, revised: summarizeRevision(revision, commit) };
}

interface MergeApproval {
  /** The approval as the card shows it. */
  readonly step: StepProgress;
  /** Whether the change in Vault must wait for a second person. */
  readonly blocksVault: boolean;
  /** Set if a second person has approved the head commit. */
  readonly approved?: ApprovalStatus;
}

async function readMergeApproval(
  { gitHost, gitops }: ProposalWatchOptions,
  { stored, pull }: MergedProposal,
  call: Call,
): Promise<MergeApproval> {
  if (gitops.approval === 'anybody') return { step: firstApproval(gitops), blocksVault: false };
  const { path, commit: pushed, actor, object } = stored.record;
  const file = RepoPath.parse(object.path);
  const source = { proposal: pull, pushed, file, requester: actor, people: gitops.people };
  const status = await readApproval(gitHost, source, call);
  const { state, description } = status;
  if (state === 'success')
    return { step: { state: 'done', text: description }, blocksVault: false, approved: status };
  if (path !== undefined) return { step: { state: 'working', text: description }, blocksVault: true };
  // This proposal changes nothing in Vault, so there is nothing left to block after the merge.
  return {
    step: { state: 'unverifiable', text: 'merged without approval from a second person' },
    blocksVault: false,
  };
}

/**
 * Checks that the base branch contains the change. Threat: anyone with write access can retarget a pull request to an
 * unprotected branch, and merge it there.
 */
async function findBaseProblem(
  { gitHost }: ProposalWatchOptions,
  { pull, commit }: MergedProposal,
  call: Call,
): Promise<MergeProblem | undefined> {
  const { base } = gitHost;
  const head = await gitHost.head(base, call);
  if (head === undefined || !(await gitHost.isDescendant({ ancestor: commit, of: head }, call))) {
    return {
      what: `not into ${base}`,
      next: `It was merged into ${pull.base} as ${commit.slice(0, 7)}, but that commit is not in ${base}. Merge the change into ${base} as well.`,
    };
  }
  return undefined;
}

/** Checks that the file on the base branch still has the change. */
async function findRevert(
  { gitHost }: ProposalWatchOptions,
  { stored, pull, commit, revised }: MergedProposal & Pick<ProposalRecord, 'revised'>,
  call: Call,
): Promise<MergeProblem | undefined> {
  const { base } = gitHost;
  const record = { ...stored.record, revised };
  if (record.path === undefined || !isFileKnown(record, pull)) return undefined;
  const shown = revised?.shown;
  const file = RepoPath.parse(shown?.file ?? record.object.path);
  const head = await gitHost.head(base, call);
  const text = head && (await gitHost.readFile(file, head, call));
  if (containsChange(text, revisedProgress(record))) return undefined;
  // An edited ExternalSecret may read the keys without naming them.
  if (shown !== undefined && text === (await gitHost.readFile(file, commit, call))) return undefined;
  return {
    what: `the change is no longer in ${base}`,
    next: 'Someone reverted it. Run the command again if you still need this change.',
    isFinal: true,
  };
}

/** An edit that wasn't followed may have moved the ExternalSecret to any file. */
function isFileKnown(record: ProposalRecord, pull: Proposal): boolean {
  const { revised } = record;
  return revised === undefined ? revisedCommit(record, pull) === undefined : revised.problem === undefined;
}

/** Whether the file's text on the base branch still contains the proposed change. */
function containsChange(text: string | undefined, { change, properties: keys }: ProposalProgress): boolean {
  if (change === 'new') return text !== undefined;
  return change !== 'add' || keys.every((each) => text?.includes(each) === true);
}

interface HeldMerge extends MergedProposal {
  /** The record to save while the bot waits for people to fix the problem. */
  readonly held: ProposalRecord;
  readonly problem: MergeProblem;
}

/** Keeps the proposal until people fix the problem. Abandons it if they can't, or if it expires first. */
async function holdMerge(
  options: ProposalWatchOptions,
  messages: ProposalMessages,
  { name: phase, stored, held, problem }: HeldMerge,
  call: Call,
): Promise<void> {
  const { proposals } = options.gitops;
  const { expiresAt } = held;
  const progress = revisedProgress(held);
  if ((phase === 'held' && isDueToExpire(options, held)) || problem.isFinal === true) {
    await messages.showFinal(held, abandonedMergeCard(progress, problem), call);
    return proposals.forget(stored, call);
  }
  await messages.show(held, heldMergeCard(progress, problem, expiresAt), call);
  if (phase === 'merged') await messages.post(held, heldMergeNotice(progress, problem), 'is held', call);
  if (JSON.stringify(held) !== JSON.stringify(stored.record)) await proposals.change(stored, held, call);
}

/**
 * Names who merged the pull request. Many people read the same card, so it says "by you" only if the configuration
 * lists a single person.
 */
function mergedBy({ mergedBy: login }: Proposal, { people }: Pick<ProposalServices, 'people'>): string {
  if (login === undefined) return '';
  const [logins = []] = people.size === 1 ? people.values() : [];
  return logins.some((each) => isSameLogin(each, login)) ? ' by you' : ` by ${login}`;
}
