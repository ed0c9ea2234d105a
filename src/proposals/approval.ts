import type { Call } from '../core/call.ts';
import { isRecoverable } from '../core/interruption.ts';
import type { Actor, CommitId, RepoPath } from '../core/names.ts';
import { isSameLogin } from '../core/names.ts';
import type { GitHost, LoginsByPerson, NewStatus, Proposal, Review } from '../ports/git-host.ts';
import { approvalContext } from '../ports/git-host.ts';
import type { StepProgress } from './proposal.ts';
import type { ProposalServices } from './services.ts';

/** What is said of a proposal that nobody has reviewed yet. */
export const notReviewed = 'waits for the approval of somebody other than who asked';

/** The approval of a proposal that nobody has looked at yet: there is none to wait for where the merge is the approval. */
export function firstApproval({ approval }: Pick<ProposalServices, 'approval'>): StepProgress {
  return approval === 'anybody'
    ? { state: 'skipped', words: 'the merge is the approval' }
    : { state: 'working', words: notReviewed };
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
  /** What it changes. */
  readonly file: RepoPath;
}

/**
 * Who has approved a proposal's newest commit; of a merged one, the commit that was merged, whatever the merge method.
 * Throws what the port throws.
 */
export async function readApproval(
  host: Pick<GitHost, 'info' | 'reviews' | 'commentedApprovals' | 'readFile'>,
  source: ApprovalSource,
  call: Call,
): Promise<NewStatus> {
  const { proposal, requester, people } = source;
  const { bot } = await host.info(call);
  // The reviews are read after the head: a push in between makes an approval belong to an earlier commit, never to a
  // later one.
  const reviews = await host.reviews(proposal.number, call);
  const later =
    proposal.state === 'merged'
      ? [
          ...(await host.commentedApprovals(proposal.number, call)),
          ...(await approvalByMerge(host, source, call)),
        ]
      : [];
  return evaluateApproval({
    requester,
    people,
    bot,
    proposal,
    reviews: [...reviews, ...later],
  });
}

/**
 * Who merges a proposal approves it. Threats: with auto-merge somebody can push another commit between their click and the
 * merge, so it counts only for the very commit that the bot had pushed. And hosts call a proposal merged as soon as the base
 * has its commits: somebody can put them, and their revert, into a harmless pull request for others to merge. So the merge
 * must have left the file as it was proposed. Where another merge has changed the same file, people approve it themselves.
 */
async function approvalByMerge(
  host: Pick<GitHost, 'info' | 'readFile'>,
  { proposal, pushed, file }: ApprovalSource,
  call: Call,
): Promise<readonly Review[]> {
  const { head, mergedBy, mergeCommit, endedAt, updatedAt } = proposal;
  if (mergedBy === undefined || mergeCommit === undefined || head !== pushed) return [];
  // A merge queue merges in its own name, whoever has sent the proposal there.
  if (mergedBy.endsWith('[bot]')) return [];
  const { host: kind, isMergerGuessed } = await host.info(call);
  // GitHub's own merges always make a new commit.
  if (isMergerGuessed === true || (kind === 'github' && mergeCommit === head)) return [];
  const [proposed, merged] = await Promise.all(
    [head, mergeCommit].map((commit) => host.readFile(file, commit, call)),
  );
  if (proposed !== merged) return [];
  return [{ by: mergedBy, verdict: 'approved', commit: head, at: endedAt ?? updatedAt }];
}

/**
 * Shows the approval as the commit status `chatelaine/second-person`. It is information for reviewers: what counts is what
 * `readApproval` says after the merge. So nothing depends on whether it can be set.
 */
export async function showApproval(
  host: Pick<GitHost, 'setStatus'>,
  head: CommitId,
  approval: NewStatus,
  call: Call,
): Promise<void> {
  await host.setStatus(head, approval, call).catch((error: unknown) => {
    if (!isRecoverable(error, call)) throw error;
  });
}

/**
 * The status `chatelaine/second-person` of a proposal's newest commit: success only if an account that belongs to
 * somebody other than the requester has approved that very commit. Accounts that the configuration assigns to nobody
 * don't count, and neither do the bot's and the author's. Who typed in a terminal is not known: then two different
 * people have to approve, since at least one of them is somebody else.
 */
export function evaluateApproval(approval: Approval): NewStatus {
  const peopleNeeded = approval.requester.surface === 'terminal' ? 2 : 1;
  const latest = latestReviews(approval.reviews).filter(({ verdict }) => verdict === 'approved');
  const attributed = latest.map((review) => ({ review, account: ownersOfAccount(review.by, approval) }));
  const atHead = attributed.filter(({ review }) => review.commit === approval.proposal.head);
  if (
    haveEnoughPeople(
      atHead.map(({ account }) => account.owners).filter((owners) => owners.length > 0),
      peopleNeeded,
    )
  ) {
    const approvers = atHead
      .filter(({ account }) => account.owners.length > 0)
      .map(({ review }) => review.by);
    return status('success', `approved by ${approvers.join(' and ')}`);
  }
  return status('pending', pendingReason(attributed, approval.proposal.head, peopleNeeded));
}

/**
 * The newest verdict of each account. A comment doesn't withdraw an approval; a dismissal does. Reviews with the same
 * time keep the order in which the host lists them.
 */
function latestReviews(reviews: readonly Review[]): readonly Review[] {
  const latest = new Map<string, Review>();
  for (const review of reviews.toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at))) {
    if (review.verdict !== 'commented') latest.set(review.by.toLowerCase(), review);
  }
  return [...latest.values()];
}

interface AccountOwners {
  /** People other than the requester who own the account; empty if it doesn't count. */
  readonly owners: readonly string[];
  /** Why it doesn't count. */
  readonly reason: string;
}

function ownersOfAccount(login: string, { people, requester, bot, proposal }: Approval): AccountOwners {
  const owners = [...people].filter(([, logins]) => logins.some((each) => isSameLogin(each, login)));
  const uncounted = (reason: string): AccountOwners => ({ owners: [], reason });
  if (isSameLogin(login, bot) || isSameLogin(login, proposal.author)) return uncounted(`${login} opened it`);
  if (owners.length === 0) return uncounted(`${login} is in nobody’s name in git.people`);
  if (owners.some(([id]) => id === requester.id)) return uncounted(`${login} is their own account`);
  return { owners: owners.map(([id]) => id), reason: '' };
}

/**
 * Whether the owners are certain to include this many different people. An account that two people share counts as one.
 */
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

function pendingReason(
  attributed: readonly AttributedReview[],
  head: CommitId,
  peopleNeeded: number,
): string {
  const accepted = attributed.filter(({ account }) => account.owners.length > 0);
  const outdated = accepted.find(({ review }) => review.commit !== head);
  const refused = attributed.find(({ account }) => account.owners.length === 0);
  if (accepted.some(({ review }) => review.commit === head)) {
    return 'waits for a second of two people: it was asked for from a terminal';
  }
  if (outdated !== undefined)
    return `waits: ${outdated.review.by} approved an earlier commit, not ${head.slice(0, 8)}`;
  if (refused !== undefined) return `waits for somebody other than who asked: ${refused.account.reason}`;
  return peopleNeeded === 1
    ? notReviewed
    : 'waits for the approval of two people: it was asked for from a terminal';
}
