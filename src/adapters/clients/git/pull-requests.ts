/** Implements the pull request operations of the `GitHost` port. */

import type { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { fallBackOn, isKnownError } from '../../../core/errors.ts';
import { BranchName, isSameLogin, RepoPath } from '../../../core/names/git.ts';
import { CommitId } from '../../../core/names/names.ts';
import type { GitHost, NewProposal, Proposal, Review, Tristate } from '../../../core/ports/git-host.ts';
import { nothingToPropose } from './conflicts.ts';
import type { Dialect } from './dialect.ts';
import { gitHostError, responseError, unexpectedResponseError } from './errors.ts';
import { waitForBranch } from './new-branch.ts';
import { listPages } from './pagination.ts';
import type { HostClient, Request } from './request.ts';
import { ChangedFile, Comment, Pull, Review as RawReview } from './schemas.ts';

export interface ProposalContext {
  readonly base: BranchName;
  readonly label: string;
  readonly bot: (call: Call) => Promise<string>;
  readonly head: (branch: BranchName, call: Call) => Promise<CommitId | undefined>;
}

type Proposals = Pick<
  GitHost,
  | 'findProposals'
  | 'newestProposal'
  | 'openProposal'
  | 'proposal'
  | 'closeProposal'
  | 'comment'
  | 'changedFiles'
  | 'pushes'
  | 'reviews'
  | 'commentedApprovals'
>;

const writePullRequests = 'Pull requests: write';

function readRequest(path: string, activity: string): Request {
  return { path, activity, permission: 'Pull requests: read' };
}

export function createProposals(host: HostClient, dialect: Dialect, context: ProposalContext): Proposals {
  const { base, label } = context;

  /**
   * Reads a pull request, and reads it again if it appears to be closed without a merge. Gitea builds its response
   * from two database reads (the pull request, then its issue), so a merge between them looks like a plain close. The
   * second response is reliable. If the bot mistook a merged pull request for a closed one, it would never write the
   * secret's value.
   */
  const getPull = async (number: number, call: Call): Promise<Pull> => {
    const request = readRequest(`/pulls/${number}`, `reading pull request ${number}`);
    const pull = await host.read(Pull, request, call);
    const isClosed = pull.state === 'closed' && pull.merged_at == null;
    return isClosed ? host.read(Pull, request, call) : pull;
  };

  /**
   * Whether a pull request goes from this branch to the base branch. A fork's branch with the same name doesn't
   * match.
   */
  const isFromBranch = (branch: BranchName, pull: Pull): boolean =>
    dialect.branchName(pull) === branch &&
    pull.base.ref === base &&
    (pull.head.repo?.full_name ?? host.repository).toLowerCase() === host.repository.toLowerCase();

  const find = async (branch: BranchName, state: 'open' | 'all', call: Call): Promise<readonly Pull[]> => {
    const query = dialect.branchQuery(branch, await context.bot(call));
    const request = readRequest(`/pulls?state=${state}${query}`, `listing pull requests from ${branch}`);
    const all = await listPages(host, Pull, { request, size: dialect.pageSize }, call);
    return all.filter((pull) => isFromBranch(branch, pull)).toSorted((a, b) => b.number - a.number);
  };

  const requireProposal = (pull: Pull): Proposal => {
    const proposal = toProposal(dialect, pull);
    if (proposal !== undefined) return proposal;
    const info = host.describe({ path: '', activity: `reading pull request ${pull.number}` });
    throw unexpectedResponseError(info, { status: 200 });
  };

  const patchPull = async (number: number, body: object, activity: string, call: Call): Promise<Pull> =>
    host.read(
      Pull,
      { method: 'PATCH', path: `/pulls/${number}`, body, activity, permission: writePullRequests },
      call,
    );

  const open = async ({ branch, title, body }: NewProposal, call: Call): Promise<Pull> => {
    const first = (await find(branch, 'open', call))[0];
    if (first !== undefined) return first;
    await assertNotEmpty(branch, call);
    const request = openRequest(branch, { head: branch, base, title, body });
    const response = await host.send({ ...request, allowedStatuses: [409, 422] }, call);
    if (response.status < 400) return host.parse(Pull, request, response);
    // The host may have rejected the request because someone else opened the pull request in the meantime.
    const meanwhile = (await find(branch, 'open', call))[0];
    if (meanwhile !== undefined) return meanwhile;
    throw responseError(host.describe(request), response);
  };

  /**
   * Throws if either branch is missing, or if the base branch already has all of this branch's commits. This is
   * checked before opening a pull request, because the hosts' own errors aren't machine-readable.
   */
  const assertNotEmpty = async (branch: BranchName, call: Call): Promise<void> => {
    const [branchHead, baseHead] = await Promise.all([
      waitForBranch(host.clock, () => context.head(branch, call), call),
      context.head(base, call),
    ]);
    if (branchHead === undefined || baseHead === undefined) {
      throw gitHostError(host.describe(openRequest(branch, {})), {
        code: 'forge-missing',
        problem: `the branch ${branchHead === undefined ? branch : base} doesn’t exist`,
        next: 'Check that `git.base` is set to an existing branch.',
      });
    }
    if (await dialect.isDescendant({ ancestor: branchHead, of: baseHead }, call)) {
      throw nothingToPropose(host, branch, base);
    }
  };

  /**
   * Requests reviews one at a time, because the hosts reject the whole list if one reviewer can't read the
   * repository. A reviewer that the host rejects is skipped, and can still learn of the pull request from the Slack
   * message.
   */
  const requestReviews = async (number: number, reviewers: readonly string[], call: Call): Promise<void> => {
    for (const reviewer of reviewers) {
      const request: Request = {
        method: 'POST',
        path: `/pulls/${number}/requested_reviewers`,
        body: { reviewers: [reviewer] },
        activity: `requesting a review of pull request ${number}`,
        permission: writePullRequests,
      };
      await host
        .send(request, call)
        .catch(fallBackOn(['forge-denied', 'forge-missing', 'forge-unexpected'], undefined));
    }
  };

  return {
    async findProposals(branch, call) {
      return (await find(branch, 'all', call)).map(requireProposal);
    },
    async newestProposal(branch, call) {
      const path = `/pulls?state=all${dialect.anyAuthorQuery(branch)}`;
      const request = readRequest(path, `looking for a pull request from ${branch}`);
      const first = { request, size: dialect.pageSize, enough: dialect.pageSize.max };
      const found = (await listPages(host, Pull, first, call)).filter((pull) => isFromBranch(branch, pull));
      const [newest] = found.toSorted((a, b) => b.number - a.number);
      return newest === undefined ? undefined : requireProposal(newest);
    },
    async openProposal(requested, call) {
      const pull = await open(requested, call);
      await requestReviews(pull.number, requested.reviewers ?? [], call);
      const existing = new Set((pull.labels ?? []).map(({ name }) => name));
      const missing = [...new Set([label, ...(requested.labels ?? [])])].filter(
        (name) => !existing.has(name),
      );
      if (missing.length === 0) return requireProposal(pull);
      try {
        await dialect.addLabels(pull.number, missing, call);
      } catch (error) {
        // Ignore a failure to add labels: the pull request is already open, and nothing depends on them. Creating a
        // label needs a separate permission (Issues, on GitHub), which the token may lack.
        if (!isKnownError(error, 'forge-denied', 'forge-missing', 'forge-unexpected')) throw error;
        return requireProposal(pull);
      }
      return requireProposal(await getPull(pull.number, call));
    },
    async proposal(number, call) {
      const pull = await getPull(number, call);
      const proposal = requireProposal(pull);
      if (proposal.state !== 'merged') return proposal;
      return { ...proposal, head: await dialect.recordedHead(pull, call) };
    },
    async closeProposal(number, call) {
      const current = await getPull(number, call);
      if (current.state !== 'open') return requireProposal(current);
      return requireProposal(
        await patchPull(number, { state: 'closed' }, `closing pull request ${number}`, call),
      );
    },
    /** Adds a comment unless the bot has already posted it. A hidden marker in the comment identifies it. */
    async comment(number, { mark, text }, call) {
      const hiddenMark = `<!-- chatelaine: ${mark.replace(/[^A-Za-z0-9-]/g, '')} -->`;
      const activity = `commenting on pull request ${number}`;
      const path = `/issues/${number}/comments`;
      const request = readRequest(path, activity);
      const self = await context.bot(call);
      const all = await listPages(host, Comment, { request, size: dialect.pageSize }, call);
      // Check the author too: someone could copy the marker to stop the bot from commenting.
      const isOurs = all.some(
        ({ body, user }) => user != null && isSameLogin(user.login, self) && body?.includes(hiddenMark),
      );
      if (isOurs) return;
      const body = { body: `${text}\n\n${hiddenMark}` };
      await host.send({ method: 'POST', path, body, activity, permission: writePullRequests }, call);
    },
    async changedFiles(number, call) {
      const request: Request = {
        ...readRequest(`/pulls/${number}/files`, `listing the files of pull request ${number}`),
        // GitHub includes the diff, which could contain a secret that someone committed in plaintext.
        skipCache: true,
      };
      const pull = await getPull(number, call);
      if (pull.state === 'open' && (await dialect.recordedHead(pull, call)) !== pull.head.sha)
        throw gitHostError(host.describe(request), {
          code: 'forge-conflict',
          problem: 'the Git host hasn’t processed the latest push yet',
          next: 'Try again in a few seconds.',
        });
      const all = await listPages(host, ChangedFile, { request, size: dialect.pageSize }, call);
      const names = all.flatMap((each) => [each.filename, each.previous_filename]);
      return [...new Set(names.flatMap((name) => RepoPath.safeParse(name).data ?? []))];
    },
    pushes: async (number, call) => dialect.pushes(await getPull(number, call), call),
    async reviews(number, call) {
      const request = readRequest(
        `/pulls/${number}/reviews`,
        `reading the reviews on pull request ${number}`,
      );
      const pages = { request, size: dialect.pageSize };
      // Fail unless every page was read, because a review on an unread page could withdraw an approval.
      const all = await listPages(host, RawReview, { ...pages, mustBeComplete: true }, call);
      const reviews = all
        .toSorted((a, b) => a.id - b.id)
        .flatMap((each) => toReview(each) ?? [])
        .toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at));
      return dialect.confirmApprovals(reviews, () => getPull(number, call), call);
    },
    async commentedApprovals(number, call) {
      const request = readRequest(
        `/issues/${number}/comments`,
        `reading the comments on pull request ${number}`,
      );
      const all = await listPages(host, Comment, { request, size: dialect.pageSize }, call);
      return all.flatMap((each) => toCommentedApproval(each) ?? []);
    },
  };
}

/**
 * Parses an `/approve <commit>` comment. Returns undefined for any other comment, and for a comment that was edited.
 */
function toCommentedApproval({
  body,
  user,
  created_at: at,
  updated_at: updatedAt,
}: z.infer<typeof Comment>): Review | undefined {
  const [, text] = /^\s{0,9}\/approve\s{1,9}([0-9a-f]{40})\s{0,9}$/.exec(body ?? '') ?? [];
  const commit = CommitId.safeParse(text);
  if (!commit.success || user == null || at == null || updatedAt !== at) return undefined;
  return { by: user.login, verdict: 'approved', commit: commit.data, at };
}

/** Returns undefined if the head or base branch is not a valid `BranchName`. */
export function toProposal(dialect: Dialect, pull: Pull): Proposal | undefined {
  const branch = BranchName.safeParse(dialect.branchName(pull));
  const base = BranchName.safeParse(pull.base.ref);
  if (!branch.success || !base.success) return undefined;
  return {
    number: pull.number,
    url: pull.html_url,
    title: pull.title,
    body: pull.body ?? '',
    branch: branch.data,
    base: base.data,
    author: pull.user?.login ?? 'ghost',
    labels: (pull.labels ?? []).map(({ name }) => name),
    head: pull.head.sha,
    mergeable: mergeable(dialect, pull),
    mergeBase: pull.merge_base,
    createdAt: pull.created_at,
    updatedAt: pull.updated_at,
    ...closingFields(pull),
    ...(pull.merged_at != null && { beforeMerge: beforeMerge(dialect, pull) }),
  };
}

/** On Gitea, `base.sha` keeps following the base branch after the merge. */
function beforeMerge({ host }: Dialect, pull: Pull): CommitId | undefined {
  return host === 'gitea' ? pull.merge_base : (pull.base.sha ?? undefined);
}

/** Gitea reports a pull request with a draft title as not mergeable, even if it has no conflicts. */
const giteaDraft = /^(?:WIP:|\[WIP\])/i;

function mergeable(dialect: Dialect, pull: Pull): Tristate {
  if (pull.state !== 'open' || pull.mergeable == null) return 'unknown';
  if (pull.mergeable) return 'yes';
  return dialect.host === 'gitea' && giteaDraft.test(pull.title) ? 'unknown' : 'no';
}

function closingFields(pull: Pull): Pick<Proposal, 'state' | 'mergeCommit' | 'mergedBy' | 'endedAt'> {
  const {
    merge_commit_sha: mergeCommit,
    merged_by: mergedBy,
    merged_at: mergedAt,
    closed_at: closedAt,
  } = pull;
  if (pull.state === 'open') return { state: 'open' };
  if (mergedAt == null) return { state: 'closed', ...(closedAt == null ? {} : { endedAt: closedAt }) };
  return {
    state: 'merged',
    endedAt: mergedAt,
    // Only used once merged: for an open pull request, GitHub returns a test merge commit in this field.
    ...(mergeCommit == null ? {} : { mergeCommit }),
    ...(mergedBy == null ? {} : { mergedBy: mergedBy.login }),
  };
}

function openRequest(branch: BranchName, body: object): Request {
  return {
    method: 'POST',
    path: '/pulls',
    body,
    activity: `opening a pull request from ${branch}`,
    permission: writePullRequests,
  };
}

const verdicts: Readonly<Record<string, Review['verdict']>> = {
  APPROVED: 'approved',
  CHANGES_REQUESTED: 'changes-requested',
  REQUEST_CHANGES: 'changes-requested',
  COMMENTED: 'commented',
  COMMENT: 'commented',
  DISMISSED: 'dismissed',
};

/** Returns undefined for a review that is still a draft or was only requested. */
export function toReview(review: z.infer<typeof RawReview>): Review | undefined {
  const verdict = review.dismissed === true ? 'dismissed' : verdicts[review.state];
  if (verdict === undefined || review.user == null || review.submitted_at == null) return undefined;
  const { commit_id: commit } = review;
  return { by: review.user.login, verdict, at: review.submitted_at, ...(commit == null ? {} : { commit }) };
}
