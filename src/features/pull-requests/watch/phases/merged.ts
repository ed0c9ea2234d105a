/**
 * Checks a merge before anything changes in Vault. The base branch must contain the change, and a second person must
 * have approved it.
 */

import type { ShellCommand } from '../../../../core/cards/shell-command.ts';
import { isSameLogin, RepoPath } from '../../../../core/names/git.ts';
import type { Proposal } from '../../../../core/ports/git-host.ts';
import { dayMs } from '../../../../core/time.ts';
import type {
  ProposalProgress,
  ProposalRecord,
  RevisionSummary,
  StepProgress,
  StoredProposal,
} from '../../../../workflows/proposals/proposal.ts';
import type { ProposalServices } from '../../../../workflows/proposals/services.ts';
import { lacksApproval, recordUnapprovedMerge } from '../../../../workflows/proposals/unapproved-merges.ts';
import { isWithdrawn } from '../../apply/change-in-git.ts';
import { type ApprovalStatus, firstApproval, readApproval } from '../../approval.ts';
import { destroyCommand } from '../../cards.ts';
import type { ProposalPhase } from '../../phase.ts';
import { findUnapprovedEdit } from '../../revisions/approval.ts';
import { readRevision } from '../../revisions/follow.ts';
import {
  type Revision,
  revisedCommit,
  revisedProgress,
  summarizeRevision,
} from '../../revisions/revision.ts';
import { describeUnapprovedEdit } from '../edit-wording.ts';
import {
  abandonedMergeCard,
  endedHoldNotice,
  heldMergeCard,
  heldMergeNotice,
  type MergeProblem,
  revertedMerge,
  unapprovedEditMerge,
  unapprovedMerge,
  unfollowedEdit,
} from '../merge-cards.ts';
import { isDueToExpire } from '../options.ts';
import { discardRebase } from '../rebase.ts';
import type { PhaseContext } from './context.ts';

type Merge = ProposalPhase<'merged'>;

/**
 * Returns the proposal with the merge recorded as approved. Returns undefined if the proposal is held until people fix
 * a problem, if it was abandoned, or if someone else changed the record in the meantime.
 */
export async function awaitApprovedMerge(
  context: PhaseContext,
  merge: Merge,
): Promise<StoredProposal | undefined> {
  const { stored, clock, gitops, call } = context;
  const { pull, commit } = merge;
  const { record } = stored;
  const merged = {
    state: 'done' as const,
    text: `merged${mergedBy(pull, gitops)} as ${commit.slice(0, 7)}`,
  };
  const { approval, revision, revised, problem: reviewProblem } = await readReview(context, merge);
  const progress: ProposalProgress = { ...record.progress, approval, merged };
  const expiresAt = new Date(clock.now() + gitops.expiryDays * dayMs).toISOString();
  const problem =
    (await findBaseProblem(context, merge)) ?? (await findRevert(context, merge, revised)) ?? reviewProblem;
  if (problem !== undefined) {
    const { unapproved } = problem;
    const held = {
      ...record,
      progress,
      revised,
      unapproved,
      expiresAt: merge.isHeld ? record.expiresAt : expiresAt,
    };
    await holdMerge(context, merge, held, problem);
    return undefined;
  }
  if (lacksApproval(progress)) {
    const seenAt = new Date(clock.now()).toISOString();
    const unapproved = { target: progress.target, pullRequest: pull.number, commit, seenAt };
    await recordUnapprovedMerge(context.records, unapproved, call);
  }
  if (record.edit === undefined) await discardRebase(context);
  if (merge.isHeld) await context.messages.endHold(record, endedHoldNotice(progress, 'released'), call);
  const {
    revised: _summary,
    unapproved: _head,
    holdMessage: _message,
    ...final
  } = revision?.state === 'followed' ? revision.record : record;
  // Saving `merged` frees the secret's name for another proposal, and lets people enter the missing values.
  const accepted = { ...final, progress: { ...final.progress, approval, merged }, merged: commit, expiresAt };
  return gitops.proposals.change(stored, { ...accepted, encrypted: asMerged(record, pull) }, call);
}

function asMerged({ encrypted }: ProposalRecord, pull: Proposal): ProposalRecord['encrypted'] {
  const { beforeMerge, head, endedAt: mergedAt } = pull;
  return encrypted && { ...encrypted, base: beforeMerge ?? encrypted.base, head, mergedAt };
}

interface MergedEdit {
  readonly revision?: Revision;
  readonly revised?: RevisionSummary | undefined;
}

/** Reads the approval and the edit. `problem` is set unless the edit can be followed, and the approval covers it. */
async function readReview(
  context: PhaseContext,
  merge: Merge,
): Promise<MergedEdit & { readonly approval: StepProgress; readonly problem: MergeProblem | undefined }> {
  const { record } = context.stored;
  const { pull } = merge;
  const { step, blocksVault, approved } = await readMergeApproval(context, merge);
  const edit = await readMergedEdit(context, merge, blocksVault);
  if (blocksVault) return { ...edit, approval: step, problem: unapprovedMerge(record.progress, pull.head) };
  const { revised } = edit;
  const unapproved =
    approved &&
    (await findUnapprovedEdit(context, { ...record, revised }, { pull, approval: approved }, context.call));
  if (unapproved === undefined)
    return { ...edit, approval: step, problem: unfollowedEdit(edit.revision, record.progress) };
  const approval = { state: 'working' as const, text: describeUnapprovedEdit(unapproved) };
  return { ...edit, approval, problem: unapprovedEditMerge(unapproved, revised) };
}

/** An unapproved merge can be held for days, so its summary is reused. Writes to Vault never rely on a summary. */
async function readMergedEdit(
  context: PhaseContext,
  { pull, commit }: Merge,
  isUnapproved: boolean,
): Promise<MergedEdit> {
  const { record } = context.stored;
  if (revisedCommit(record, pull) === undefined) return {};
  if (isUnapproved && record.revised?.commit === commit) return { revised: record.revised };
  const revision = await readRevision(context, record, pull, context.call);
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
  { stored, gitHost, gitops, call }: PhaseContext,
  { pull }: Merge,
): Promise<MergeApproval> {
  if (gitops.approval === 'anybody')
    return { step: firstApproval(gitops, stored.record.actor), blocksVault: false };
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
  { gitHost, call }: PhaseContext,
  { pull, commit }: Merge,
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
  context: PhaseContext,
  merge: Merge,
  revised: RevisionSummary | undefined,
): Promise<MergeProblem | undefined> {
  const record = { ...context.stored.record, revised };
  if (record.path === undefined || !isFileKnown(record, merge.pull)) return undefined;
  return (await isReverted(context, merge, record)) ? revertedMerge(context.gitHost.base) : undefined;
}

async function isReverted(context: PhaseContext, merge: Merge, record: ProposalRecord): Promise<boolean> {
  const { commit, isHeld } = merge;
  const { change } = revisedProgress(record);
  // Unless it is held, the operation that applies a removal notices a revert itself.
  if (change === 'remove') return isHeld && isWithdrawn(context.gitHost, { ...record, commit }, context.call);
  return (change === 'new' || change === 'add') && lacksAddedKeys(context, merge, record);
}

async function lacksAddedKeys(
  { gitHost, call }: PhaseContext,
  { commit }: Merge,
  record: ProposalRecord,
): Promise<boolean> {
  const { change, properties: keys } = revisedProgress(record);
  const shown = record.revised?.shown;
  const file = RepoPath.parse(shown === undefined ? record.object.path : shown.file);
  const head = await gitHost.head(gitHost.base, call);
  const text = head && (await gitHost.readFile(file, head, call));
  if (text === undefined) return true;
  const gone = keys.filter((each) => !text.includes(each));
  if (gone.length === 0) return false;
  // A new or edited ExternalSecret may read the keys without naming them.
  const merged = await gitHost.readFile(file, commit, call);
  if (change === 'add') return shown === undefined || text !== merged;
  return gone.some((each) => merged?.includes(each) === true);
}

/** An edit that wasn't followed may have moved the ExternalSecret to any file. */
function isFileKnown(record: ProposalRecord, pull: Proposal): boolean {
  const { revised } = record;
  return revised === undefined ? revisedCommit(record, pull) === undefined : revised.problem === undefined;
}

async function destroyAdvice(
  { operations, ports, call }: PhaseContext,
  { path, progress }: ProposalRecord,
): Promise<ShellCommand | undefined> {
  if (progress.change !== 'remove' || path === undefined) return undefined;
  const permit = await operations.permitDeletion(path, ports.view, call);
  return permit && destroyCommand(ports.vault.mount, path, permit);
}

/** Saves `held`, and waits for people to fix the problem. Abandons the proposal if they can't, or if it expires. */
async function holdMerge(
  context: PhaseContext,
  { isHeld }: Merge,
  held: ProposalRecord,
  problem: MergeProblem,
): Promise<void> {
  const { stored, gitops, messages, call } = context;
  const { expiresAt } = held;
  const progress = revisedProgress(held);
  if ((isHeld && isDueToExpire(context, held)) || problem.isFinal === true) {
    if (isHeld) await messages.endHold(held, endedHoldNotice(progress, 'abandoned'), call);
    await messages.showFinal(
      held,
      abandonedMergeCard(progress, problem, problem.isFinal ? undefined : await destroyAdvice(context, held)),
      call,
    );
    return gitops.proposals.forget(stored, call);
  }
  // The hold is saved first, so that commands obey it once it is shown, and a lost response leaves no notice behind.
  const isSaved = JSON.stringify(held) === JSON.stringify(stored.record);
  const saved = isSaved ? stored : await gitops.proposals.change(stored, held, call);
  if (saved === undefined) return;
  await messages.show(held, heldMergeCard(progress, problem, expiresAt), call);
  if (held.holdMessage !== undefined) return;
  const holdMessage = await messages.postHold(held, heldMergeNotice(progress, problem), call);
  await gitops.proposals.change(saved, { ...held, holdMessage }, call);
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
