/**
 * Replaces a conflicting pull request with a new one, based on the head of the base branch.
 *
 * Conflicts are common: adding two adjacent entries to a `kustomization.yaml` causes one. Gitea can't replace a
 * branch's commit, so the bot opens a new pull request.
 */

import type { Call } from '../../../core/async/call.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { fallBackOn, isKnownError, isTransient } from '../../../core/errors.ts';
import { BranchName, RepoPath } from '../../../core/names/git.ts';
import { type CommitId, KeyName } from '../../../core/names/names.ts';
import type { GitHost, Proposal } from '../../../core/ports/git-host.ts';
import { existingKeyNames } from '../../../keys/selection/existing.ts';
import type { ManifestChange } from '../../../repository/manifests.ts';
import type { ProposalRecord, StoredProposal } from '../../../workflows/proposals/proposal.ts';
import type { ProposalServices } from '../../../workflows/proposals/services.ts';
import { firstApproval } from '../approval.ts';
import { findReviewers } from '../approvers.ts';
import { commitMessage } from '../manifests/describe.ts';
import { snapshotAt } from '../plan/repository.ts';
import type { PhaseContext } from './phases/context.ts';

/**
 * Plans the change again on the latest base branch, and opens a new pull request for it. Returns the updated
 * proposal, or undefined if people must resolve the conflict. Safe to repeat.
 */
export async function rebase(context: PhaseContext, proposal: Proposal): Promise<StoredProposal | undefined> {
  const { stored, gitHost, gitops, call } = context;
  const { record } = stored;
  const { commit: pushed, branch, progress } = record;
  const base = await gitHost.head(gitHost.base, call);
  // If someone else pushed to the branch, a new plan would lose their changes.
  if (pushed === undefined || pushed !== proposal.head || base === undefined || base === record.rebasedOnto)
    return undefined;
  // Don't plan a database change again automatically. It depends on the state of the cluster and Vault, which may
  // have changed since the request, so a person must request it again.
  if (progress.database !== undefined || progress.change === 'overlap') return undefined;
  const plan = await planAgain(context, base, pushed);
  if (plan === undefined || !canReplace(plan, record)) return undefined;
  const next = nextBranch(branch);
  const commit = await push(context, { proposal, plan, base, branch: next });
  // Save the new branch before opening its pull request. Otherwise, if the Git host's response were lost and the
  // conflict were gone by the next check, the bot would never learn of that pull request, although people could merge
  // it.
  const rebasing = { branch: next, commit, base };
  const begun = await gitops.proposals.change(stored, { ...record, rebasing }, call);
  return begun && finishRebase({ ...context, stored: begun });
}

/**
 * Whether the new plan still changes something, and keeps the object in the same file. The record names that file, so
 * after a move, the check that follows the merge would report the change as reverted.
 */
function canReplace(plan: ManifestChange, { object }: ProposalRecord): boolean {
  const { path, declaration } = plan.object;
  return plan.files.length > 0 && path === object.path && declaration?.path === object.declaration?.path;
}

/**
 * Takes the next step of an unfinished replacement. Safe to repeat. Returns undefined if someone else changed the
 * record.
 */
export function finishReplacing(context: PhaseContext): Promise<StoredProposal | undefined> {
  return context.stored.record.rebasing === undefined ? closeReplaced(context) : finishRebase(context);
}

/**
 * Opens or finds the replacement branch's pull request, and follows it from now on. Safe to repeat. Returns undefined
 * if someone else changed the record.
 */
async function finishRebase(context: PhaseContext): Promise<StoredProposal | undefined> {
  const { stored, gitHost, gitops, call } = context;
  const { rebasing, ...record } = stored.record;
  const { branch, commit, progress } = record;
  if (rebasing === undefined || progress.proposal === undefined || commit === undefined) return stored;
  const old = await gitHost.proposal(progress.proposal.number, call);
  // Closing the old pull request cancels the change. The replacement branch is deleted when the proposal ends.
  const successor =
    old.state === 'closed'
      ? await withdrawSuccessor(context, rebasing.branch)
      : await openSuccessor(context, old, rebasing.branch);
  // The change was cancelled, the branch was deleted, or the base branch already contains the change.
  if (successor === undefined) return gitops.proposals.change(stored, record, call);
  const { number, url } = successor;
  const updated: ProposalRecord = {
    ...record,
    branch: rebasing.branch,
    commit: rebasing.commit,
    rebasedOnto: rebasing.base,
    replaces: { branch, commit, proposal: { number: old.number, url: old.url } },
    progress: {
      ...progress,
      proposal: { number, url },
      approval: firstApproval(gitops, record.actor),
      notes: [...progress.notes.slice(-9), describeReplaced(old.number, gitops)],
    },
  };
  return gitops.proposals.change(stored, updated, call);
}

/**
 * Closes the replacement pull request, which a bot pod may have opened just before it died. If someone has already
 * merged it, returns it, because the bot must then follow that merge.
 */
async function withdrawSuccessor(
  { gitHost, call }: PhaseContext,
  branch: BranchName,
): Promise<Proposal | undefined> {
  for (const { number } of await gitHost.findProposals(branch, call)) {
    const ended = await gitHost.closeProposal(number, call);
    if (ended.state === 'merged') return ended;
  }
  return undefined;
}

async function openSuccessor(
  { stored, gitHost, gitops, call }: PhaseContext,
  old: Proposal,
  branch: BranchName,
): Promise<Proposal | undefined> {
  const [there] = await gitHost.findProposals(branch, call);
  if (there !== undefined) return there;
  const body = `${old.body.trimEnd()}\n\n${describeReplaced(old.number, gitops)}\n`;
  const reviewers = findReviewers(gitops, stored.record.progress);
  const request = { branch, title: old.title, body, labels: gitops.labels, reviewers };
  return gitHost.openProposal(request, call).catch((error: unknown) => {
    if (isRecoverable(error, call) && !isTransient(error)) return undefined;
    throw error;
  });
}

/** Returns undefined if the change no longer applies, or if the bot can't repeat it without a person. */
async function planAgain(
  { stored, gitHost, gitops: { manifests }, deployer, vault, call }: PhaseContext,
  base: CommitId,
  pushed: CommitId,
): Promise<ManifestChange | undefined> {
  const { object, path, edit, progress } = stored.record;
  const { kind, path: file, namespace, name } = object;
  const target = { namespace, name };
  const snapshot = snapshotAt(gitHost, deployer, base, call);
  const keys = progress.properties.flatMap((each) => KeyName.safeParse(each).data ?? []);
  try {
    if (edit !== undefined) return undefined;
    if (progress.change === 'new') {
      const text = await gitHost.readFile(RepoPath.parse(file), pushed, call);
      if (text === undefined) return undefined;
      return await manifests.writtenFile(
        snapshot,
        { kind, target, path: file, declaration: object.declaration },
        text,
      );
    }
    if (progress.change === 'remove')
      return keys.length === 0 ? await manifests.remove(snapshot, { kind, target }) : undefined;
    if (path === undefined) return undefined;
    const existing = new Map([[path, await existingKeyNames(vault, path, call)]]);
    const requested = keys.map((key) => ({ key }));
    return await manifests.addKeys(snapshot, { target, path, keys: requested, existing });
  } catch (error) {
    if (!isKnownError(error) || !error.code.startsWith('manifest-')) throw error;
    return undefined;
  }
}

/** Deletes a replacement branch that was pushed but never recorded, because the conflict was gone before the retry. */
export async function discardRebase({ stored, gitHost, call }: PhaseContext): Promise<void> {
  await deleteOwnBranch(gitHost, nextBranch(stored.record.branch), call);
}

/** Deletes one of the bot's branches. Ignores a refusal by the Git host, because a leftover branch is harmless. */
export async function deleteOwnBranch(gitHost: GitHost, branch: BranchName, call: Call): Promise<void> {
  await gitHost
    .deleteBranch(branch, call)
    .catch(fallBackOn(['forge-denied', 'forge-archived', 'forge-conflict'], undefined));
}

/** Returns the name of the replacement branch, by appending `-r2` to the original name, then `-r3`, and so on. */
function nextBranch(branch: BranchName): BranchName {
  const [, stem = branch, round = '1'] = /^(.+?)(?:-r(\d{1,4}))?$/.exec(branch) ?? [];
  return BranchName.parse(`${stem}-r${Number(round) + 1}`);
}

interface Rebased {
  readonly proposal: Proposal;
  readonly plan: ManifestChange;
  readonly base: CommitId;
  readonly branch: BranchName;
}

async function push(
  { stored, gitHost, gitops, call }: PhaseContext,
  { proposal, plan, base, branch }: Rebased,
): Promise<CommitId> {
  const { id, requestId, actor, progress } = stored.record;
  const change = {
    branch,
    parent: base,
    message: commitMessage({
      title: proposal.title,
      reason: progress.reason,
      requestedBy: actor,
      requestId,
      operation: id,
      generatedBy: gitops.generatedBy,
    }),
    files: plan.files.map((file) => ({ ...file, path: RepoPath.parse(file.path) })),
  };
  try {
    return (await gitHost.commit(change, call)).commit;
  } catch (error) {
    if (!isKnownError(error, 'forge-conflict')) throw error;
    // A bot pod that died left this branch behind, based on an older commit.
    await gitHost.deleteBranch(branch, call);
    return (await gitHost.commit(change, call)).commit;
  }
}

function describeReplaced(number: number, { approval }: Pick<ProposalServices, 'approval'>): string {
  const words = `This replaces #${number}, which conflicted with the base branch. It is based on the latest commit.`;
  return approval === 'anybody' ? words : `${words} Approvals of #${number} don’t carry over.`;
}

/**
 * Closes the replaced pull request. If someone merged it anyway, the bot follows it again and closes the replacement
 * instead. Safe to repeat. Returns undefined if someone else changed the record.
 */
async function closeReplaced(context: PhaseContext): Promise<StoredProposal | undefined> {
  const { stored, gitHost, gitops, call } = context;
  const { replaces, ...record } = stored.record;
  const { proposal, approval } = record.progress;
  if (replaces === undefined || proposal === undefined) return stored;
  const { number } = replaces.proposal;
  const needs = gitops.approval === 'anybody' ? '' : ', which needs a new approval';
  const text = `This pull request conflicts with ${gitHost.base}. It is replaced by #${proposal.number}${needs}.`;
  await gitHost.comment(number, { mark: 'replaced', text }, call);
  const { state } = await gitHost.closeProposal(number, call);
  if (state !== 'merged') {
    await gitHost.deleteBranch(replaces.branch, call);
    return gitops.proposals.change(stored, record, call);
  }
  await gitHost.closeProposal(proposal.number, call);
  await gitHost.deleteBranch(record.branch, call);
  const progress = { ...record.progress, proposal: replaces.proposal, approval };
  return gitops.proposals.change(
    stored,
    { ...record, branch: replaces.branch, commit: replaces.commit, progress },
    call,
  );
}
