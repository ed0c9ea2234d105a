/** The second-person rule: decides whether someone other than the requester has approved a pull request. */

import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import { isSameLogin, type RepoPath } from '../../core/names/git.ts';
import type { Actor, CommitId } from '../../core/names/names.ts';
import {
  approvalContext,
  type GitHost,
  type LoginsByPerson,
  type NewStatus,
  type Proposal,
  type Review,
} from '../../core/ports/git-host.ts';
import type { StepProgress } from '../../workflows/proposals/proposal.ts';
import type { ProposalServices } from '../../workflows/proposals/services.ts';

/** The status text of a pull request that has no reviews yet. */
const notReviewed = 'needs approval from someone other than the requester';

const needsTwo = 'needs two approvals because it was requested from a terminal';

/**
 * Returns the initial state of the approval step on the card. The step is skipped if the configuration lets anybody
 * approve by merging.
 */
export function firstApproval(
  { approval }: Pick<ProposalServices, 'approval'>,
  requester: Pick<Actor, 'surface'>,
): StepProgress {
  return approval === 'anybody'
    ? { state: 'skipped', text: 'merging counts as approval' }
    : { state: 'working', text: approvalsNeeded(requester) === 1 ? notReviewed : needsTwo };
}

/** A requester at a terminal is anonymous. Of two different people, at least one is not the requester. */
export function approvalsNeeded({ surface }: Pick<Actor, 'surface'>): 1 | 2 {
  return surface === 'terminal' ? 2 : 1;
}

export interface ApprovalStatus extends NewStatus {
  /**
   * Set if nobody has given an approval. The card then omits the status description, which would
   * only repeat that approval is needed.
   */
  readonly isUnreviewed?: true;
  /** On success, the Slack user IDs of the owners of each account whose approval counts. */
  readonly approvers?: readonly (readonly string[])[];
}

export interface Approval {
  readonly requester: Pick<Actor, 'id' | 'surface'>;
  readonly people: LoginsByPerson;
  /** The bot's own account on the Git host. */
  readonly bot: string;
  readonly proposal: Pick<Proposal, 'author' | 'head'>;
  readonly reviews: readonly Review[];
}

interface ApprovalSource extends Pick<Approval, 'requester' | 'people'> {
  readonly proposal: Proposal;
  /** The commit that the bot pushed; absent if a person pushed it. */
  readonly pushed?: CommitId | undefined;
  /** The file that the proposal changes. */
  readonly file: RepoPath;
}

/**
 * Reads the approval of a pull request's head commit. For a merged pull request, that is the commit that was merged,
 * whatever the merge method. Throws the Git host's errors.
 */
export async function readApproval(
  host: Pick<GitHost, 'info' | 'reviews' | 'commentedApprovals' | 'readFile'>,
  source: ApprovalSource,
  call: Call,
): Promise<ApprovalStatus> {
  const { proposal } = source;
  const { bot } = await host.info(call);
  // The caller has already read the head commit. If someone pushes before the reviews are read, the result describes
  // that earlier commit. An approval can never be credited to the newly pushed commit.
  const reviews = await host.reviews(proposal.number, call);
  const later =
    proposal.state === 'merged'
      ? [
          ...(await host.commentedApprovals(proposal.number, call)),
          ...(await approvalByMerge(host, source, call)),
        ]
      : [];
  return evaluateApproval({ ...source, bot, reviews: [...reviews, ...later] });
}

/**
 * Counts merging as an approval by the person who merged.
 *
 * Threat: with auto-merge, someone can push another commit between the click and the merge. So a merge counts only
 * for the exact commit that the bot pushed.
 *
 * Threat: Git hosts report a pull request as merged once the base branch contains its commits. Someone can hide those
 * commits, followed by their revert, in a harmless pull request that another person merges. So the merge must leave
 * the file exactly as proposed. If another merge changed the same file, people must approve explicitly.
 */
async function approvalByMerge(
  host: Pick<GitHost, 'info' | 'readFile'>,
  { proposal, pushed, file }: ApprovalSource,
  call: Call,
): Promise<readonly Review[]> {
  const { head, mergedBy, mergeCommit, endedAt, updatedAt } = proposal;
  if (mergedBy === undefined || mergeCommit === undefined || head !== pushed) return [];
  // Ignore a merge by a bot account. A merge queue merges under its own name, which hides who queued the pull
  // request.
  if (mergedBy.endsWith('[bot]')) return [];
  const { host: kind, isMergerGuessed } = await host.info(call);
  // Ignore the merge if it isn't certain who made it. GitHub's own merges always create a new commit, so if the merge
  // commit is the head, someone pushed it to the base branch instead.
  if (isMergerGuessed === true || (kind === 'github' && mergeCommit === head)) return [];
  const [proposed, merged] = await Promise.all(
    [head, mergeCommit].map((commit) => host.readFile(file, commit, call)),
  );
  if (proposed !== merged) return [];
  return [{ by: mergedBy, verdict: 'approved', commit: head, at: endedAt ?? updatedAt }];
}

/**
 * Publishes the approval as the commit status `chatelaine/second-person`. A failure to set it is ignored, because the
 * status only informs reviewers. The bot itself relies on `readApproval`, which it calls again after the merge.
 */
export async function showApproval(
  host: Pick<GitHost, 'setStatus'>,
  head: CommitId,
  { state, description }: NewStatus,
  call: Call,
): Promise<void> {
  await host.setStatus(head, status(state, description), call).catch(fallBackTo(undefined, call));
}

/**
 * Computes the `chatelaine/second-person` status of a pull request's head commit. It succeeds only if someone other
 * than the requester has approved that exact commit. The bot's account, the author's account and accounts missing
 * from `git.people` don't count.
 */
export function evaluateApproval(approval: Approval): ApprovalStatus {
  const peopleNeeded = approvalsNeeded(approval.requester);
  const latest = latestReviews(approval.reviews).filter(({ verdict }) => verdict === 'approved');
  const attributed = latest.map((review) => ({ review, account: ownersOfAccount(review.by, approval) }));
  const atHead = attributed.filter(({ review }) => review.commit === approval.proposal.head);
  const counted = atHead.filter(({ account }) => account.owners.length > 0);
  const approvers = counted.map(({ account }) => account.owners);
  if (haveEnoughPeople(approvers, peopleNeeded)) {
    const logins = counted.map(({ review }) => review.by).join(' and ');
    return { ...status('success', `approved by ${logins}`), approvers };
  }
  if (attributed.length === 0)
    return { ...status('pending', peopleNeeded === 1 ? notReviewed : needsTwo), isUnreviewed: true };
  return status('pending', pendingReason(attributed, approval.proposal.head));
}

/**
 * Returns each account's latest verdict. A dismissal withdraws an approval, but a comment doesn't. Reviews with the
 * same timestamp keep the Git host's order.
 */
function latestReviews(reviews: readonly Review[]): readonly Review[] {
  const latest = new Map<string, Review>();
  for (const review of reviews.toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at))) {
    if (review.verdict !== 'commented') latest.set(review.by.toLowerCase(), review);
  }
  return [...latest.values()];
}

interface AccountOwners {
  /**
   * The people who own the account, according to `git.people`. Empty if its approval is ignored, for example because
   * it is the requester's account.
   */
  readonly owners: readonly string[];
  /** Why the account's approval is ignored. */
  readonly reason: string;
}

/** Returns the Slack user IDs of the people who own a Git account. */
export function ownersOf(people: LoginsByPerson, login: string): readonly string[] {
  return [...people]
    .filter(([, logins]) => logins.some((each) => isSameLogin(each, login)))
    .map(([id]) => id);
}

function ownersOfAccount(login: string, { people, requester, bot, proposal }: Approval): AccountOwners {
  const owners = ownersOf(people, login);
  const uncounted = (reason: string): AccountOwners => ({ owners: [], reason });
  if (isSameLogin(login, bot) || isSameLogin(login, proposal.author))
    return uncounted(`${login} opened the pull request`);
  if (owners.length === 0) return uncounted(`${login} is not listed in git.people`);
  if (owners.includes(requester.id)) return uncounted(`${login} requested the change`);
  return { owners, reason: '' };
}

/** Whether the accounts certainly belong to this many different people. A shared account counts as one person. */
function haveEnoughPeople(owners: readonly (readonly string[])[], peopleNeeded: number): boolean {
  if (peopleNeeded === 1) return owners.length > 0;
  return owners.some((one, index) =>
    owners.slice(index + 1).some((other) => !one.some((each) => other.includes(each))),
  );
}

function status(state: NewStatus['state'], description: string): NewStatus {
  return { context: approvalContext, state, description };
}

interface AttributedReview {
  readonly review: Review;
  readonly account: AccountOwners;
}

function pendingReason(attributed: readonly AttributedReview[], head: CommitId): string {
  const accepted = attributed.filter(({ account }) => account.owners.length > 0);
  const outdated = accepted.find(({ review }) => review.commit !== head);
  const refused = attributed.find(({ account }) => account.owners.length === 0);
  if (accepted.some(({ review }) => review.commit === head)) {
    return 'needs a second approval because it was requested from a terminal';
  }
  if (outdated !== undefined) {
    const { by, commit } = outdated.review;
    return commit === undefined
      ? `needs a new approval, because the bot can’t confirm that ${by} reviewed commit ${head.slice(0, 8)}`
      : `needs a new approval, because ${by} approved an earlier commit. The latest commit is ${head.slice(0, 8)}`;
  }
  if (refused !== undefined)
    return `still needs an approval. The existing review doesn’t count, because ${refused.account.reason}`;
  return needsTwo;
}
