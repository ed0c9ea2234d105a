/** The lifecycle of a pull request on the mock Git host, from opening to merging or closing. */

import { recordUpdate } from './activity.ts';
import { headOf, type PullRequest, type RepositoryState } from './state.ts';

/** Updates a branch's open pull requests: a push moves their head, and deleting the branch closes them. */
export function syncPullsWithBranch(state: RepositoryState, branch: string, by: string): void {
  const head = headOf(state, branch);
  recordUpdate(state, branch, by);
  for (const pull of state.pulls.values()) {
    if (pull.state !== 'open' || pull.branch !== branch) continue;
    if (head === undefined) close(state, pull);
    else if (pull.head !== head) {
      pull.head = head;
      pull.updatedAt = state.now();
    }
  }
  state.changed();
}

interface NewPull {
  readonly branch: string;
  readonly base: string;
  readonly title: string;
  readonly body: string;
}

/** Opens a pull request without checking permissions. Returns GitHub's error message if it can't be opened. */
export function open(state: RepositoryState, wanted: NewPull, author: string): PullRequest | string {
  const { branch, base } = wanted;
  const [head, onto] = [headOf(state, branch), headOf(state, base)];
  if (head === undefined || onto === undefined) return 'head or base is invalid';
  if (state.git.isAncestor(head, onto)) return `No commits between ${base} and ${branch}`;
  const isOpen = [...state.pulls.values()].some((pull) => pull.state === 'open' && pull.branch === branch);
  if (isOpen) return `A pull request already exists for ${branch}.`;
  const now = state.now();
  const pull: PullRequest = {
    ...wanted,
    number: state.pulls.size + 1,
    state: 'open',
    author,
    head,
    labels: new Set(),
    reviewers: new Set(),
    createdAt: now,
    updatedAt: now,
    reviews: [],
    comments: [],
  };
  state.pulls.set(pull.number, pull);
  state.changed();
  return pull;
}

export function close(state: RepositoryState, pull: PullRequest): void {
  pull.state = 'closed';
  pull.closedAt = state.now();
  pull.updatedAt = state.now();
  state.changed();
}

/** Returns the state of a commit's latest status for a context. */
export function newestStatus(state: RepositoryState, commit: string, context: string): string | undefined {
  return (state.statuses.get(commit) ?? []).findLast((each) => each.context === context)?.state;
}

export type MergeMethod = 'merge' | 'squash' | 'rebase';

/** Merges a pull request without checking permissions. Returns GitHub's error message if it can't be merged. */
export async function merge(
  state: RepositoryState,
  pull: PullRequest,
  by: string,
  method: MergeMethod,
): Promise<string | undefined> {
  const refusal = mergeBlocker(state, pull);
  if (refusal !== undefined) return refusal;
  const base = headOf(state, pull.base) ?? '';
  const tree = await state.git.mergeTree(base, pull.head);
  if (tree === undefined) return 'Pull Request is not mergeable';
  const commit = await createMergeCommit(state, { pull, base, tree, by, method });
  if (commit === undefined || !state.git.moveBranch(pull.base, commit, base)) {
    return 'Base branch was modified. Review and try the merge again.';
  }
  const isQueued = state.rules.some(({ type }) => type === 'merge_queue');
  pull.merged = { commit, by: isQueued ? 'github-merge-queue[bot]' : by, onto: base };
  close(state, pull);
  return undefined;
}

function mergeBlocker(state: RepositoryState, pull: PullRequest): string | undefined {
  if (pull.state !== 'open') return 'Pull Request is not mergeable';
  const missing = [...state.required].find(
    (context) => newestStatus(state, pull.head, context) !== 'success',
  );
  return missing === undefined ? undefined : `Required status check "${missing}" is expected.`;
}

interface MergeInput {
  readonly pull: PullRequest;
  readonly base: string;
  readonly tree: string;
  readonly by: string;
  readonly method: MergeMethod;
}

async function createMergeCommit(
  state: RepositoryState,
  { pull, base, tree, by, method }: MergeInput,
): Promise<string | undefined> {
  const { git } = state;
  if (method === 'rebase') return rebase(state, pull, base);
  const squash = method === 'squash';
  const message = squash
    ? `${pull.title} (#${pull.number})\n`
    : `Merge pull request #${pull.number} from ${pull.branch}\n\n${pull.title}\n`;
  return git.makeCommit({ tree, parents: squash ? [base] : [base, pull.head], message, author: by });
}

/**
 * Recreates each commit on top of the base. The new commit's tree is the merge of the base with the original commit.
 */
async function rebase(
  { git }: RepositoryState,
  pull: PullRequest,
  base: string,
): Promise<string | undefined> {
  let on: string | undefined = base;
  for (const sha of git.between(base, pull.head)) {
    const commit = git.commit(sha);
    const tree = await git.mergeTree(base, sha);
    if (commit === undefined || tree === undefined || on === undefined) return undefined;
    on = git.makeCommit({ tree, parents: [on], message: commit.message, author: pull.author });
  }
  return on;
}
