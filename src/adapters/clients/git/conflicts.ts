/** Errors for changes that conflict with the state of a branch. */

import { amendError, type ChatelaineError, isKnownError } from '../../../core/errors.ts';
import type { BranchName } from '../../../core/names/git.ts';
import { CommitId } from '../../../core/names/names.ts';
import { type Change, describeUnsignedCommits, ownBranchPrefix } from '../../../core/ports/git-host.ts';
import { type GitErrorText, gitHostError } from './errors.ts';
import { HostClient } from './request.ts';

export function branchHasOtherCommits(host: HostClient, { branch }: Change, head: CommitId): ChatelaineError {
  return branchError(host, `committing to ${branch}`, {
    code: 'forge-conflict',
    problem: `the branch ${branch} already contains other commits (${head.slice(0, 8)})`,
    next: 'Check that branch and its pull request. If they are no longer needed, delete the branch and try again.',
  });
}

function branchError(host: HostClient, activity: string, text: GitErrorText): ChatelaineError {
  return gitHostError(host.describe({ path: '', activity }), text);
}

/** The branch changed between our check and our write. */
export function branchMoved(host: HostClient, { branch }: Change): ChatelaineError {
  return branchError(host, `committing to ${branch}`, {
    code: 'forge-conflict',
    problem: `someone else updated the branch ${branch} at the same time`,
    next: 'Try again to start from the latest commit.',
  });
}

/** The host refused to delete the branch, and it still exists. */
export function deletionBlocked(host: HostClient, branch: BranchName): ChatelaineError {
  return branchError(host, `deleting the branch ${branch}`, {
    code: 'forge-denied',
    problem: `the Git host refused to delete the branch ${branch}`,
    next: `Check the repository’s rulesets and branch protection. The bot must be allowed to delete \`${ownBranchPrefix}**\`.`,
  });
}

/** The host refused to create or update the branch, although nobody else has changed it. */
export function branchBlocked(host: HostClient, { branch }: Change): ChatelaineError {
  return branchError(host, `committing to ${branch}`, {
    code: 'forge-denied',
    problem: `the Git host refused to create or update the branch ${branch}`,
    next: `Check the repository’s rulesets and branch protection. The bot must be allowed to create and update \`${ownBranchPrefix}**\`. Also check that there is no branch named \`${ownBranchPrefix.slice(0, -1)}\`.`,
  });
}

/** Whether a commit failed with `branchBlocked`. An error about the token has an HTTP status. */
export function isBranchBlocked(error: unknown): error is ChatelaineError {
  return isKnownError(error, 'forge-denied') && error.status === undefined;
}

/** The host doesn't say which rule blocked the branch, so the advice for other rules stays. */
export function withSignatureAdvice(blocked: ChatelaineError, base: BranchName): ChatelaineError {
  const { problem, fix } = describeUnsignedCommits(base);
  return amendError(blocked, {
    problem: `${blocked.problem}. The likely cause is that ${problem}`,
    next: `${fix}\n${blocked.next}`,
  });
}

export function nothingToCommit(host: HostClient, { branch, parent }: Change): ChatelaineError {
  return branchError(host, `committing to ${branch}`, {
    code: 'forge-conflict',
    problem: `commit ${parent.slice(0, 8)} already contains this change`,
    next: 'No pull request is needed.',
  });
}

export function nothingToPropose(host: HostClient, branch: BranchName, base: BranchName): ChatelaineError {
  return branchError(host, `opening a pull request from ${branch}`, {
    code: 'forge-conflict',
    problem: `the branch ${base} already contains every commit on ${branch}`,
    next: 'No pull request is needed.',
  });
}

/**
 * Throws forge-conflict unless the branch is one of the bot's own. Threat: a forged operation or a bug in the bot
 * could otherwise change the base branch without approval.
 */
export function assertOwnBranch(host: HostClient, branch: BranchName, base: BranchName): void {
  if (branch.startsWith(ownBranchPrefix) && branch !== base) return;
  throw branchError(host, `changing the branch ${branch}`, {
    code: 'forge-conflict',
    problem: `the bot isn’t allowed to change the branch ${branch}`,
    next: `Make the change yourself if you still need it. The bot only changes branches that start with ${ownBranchPrefix}, and never changes the base branch.`,
  });
}
