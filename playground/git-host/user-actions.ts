/** Simulates the actions that users perform manually on the mock Git host. */

import { reviewTime } from './activity.ts';
import { close, type MergeMethod, merge, open, syncPullsWithBranch } from './pull-lifecycle.ts';
import { type GitHostState, headOf, type PullRequest, type Review } from './state.ts';

/** The manual actions of a Git host user. Each throws the Git host's error message if it is rejected. */
export interface GitHostUser {
  review(number: number, verdict: 'approve' | 'request-changes' | 'comment'): void;
  comment(number: number, body: string): void;
  /** Edits the newest comment, regardless of its author. */
  editComment(number: number, body: string): void;
  /** Dismisses a user's newest review. */
  dismiss(number: number, by: string): void;
  merge(number: number, method?: MergeMethod): Promise<string>;
  close(number: number): void;
  /** Merges the base branch into a pull request's branch, like the "Update branch" button. */
  updateBranch(number: number): Promise<void>;
  /** Opens a pull request from a branch to the base branch, and returns its number. */
  open(branch: string, title: string): Promise<number>;
  /** Commits to a branch, creating it from the base branch if needed. A null value deletes the file. */
  push(branch: string, files: Readonly<Record<string, string | null>>, message?: string): Promise<string>;
  /** Force-pushes one commit with these changes on top of `parent`, which replaces the rest of the branch's history. */
  forcePush(branch: string, parent: string, files: Readonly<Record<string, string | null>>): Promise<string>;
  setStatus(commit: string, context: string, state: string): void;
}

const verdicts = {
  approve: 'APPROVED',
  'request-changes': 'CHANGES_REQUESTED',
  comment: 'COMMENTED',
} as const;

/** Returns the actions of a user who has write access. */
export function userActions(state: GitHostState, login: string): GitHostUser {
  const pullOf = (number: number): PullRequest => {
    const pull = state.pulls.get(number);
    if (pull === undefined) throw new Error(`there is no pull request ${number}`);
    return pull;
  };
  return {
    review(number, verdict) {
      const pull = pullOf(number);
      if (verdict === 'approve' && pull.author === login) {
        throw new Error('Can not approve your own pull request');
      }
      const review: Review = {
        id: state.next(),
        by: login,
        state: verdicts[verdict],
        commit: pull.head,
        at: reviewTime(state, pull.branch),
      };
      pull.reviews.push(review);
      pull.updatedAt = state.now();
      state.changed();
    },
    comment(number, body) {
      pullOf(number).comments.push({ id: state.next(), by: login, body, at: state.now() });
      state.changed();
    },
    editComment(number, body) {
      const { comments } = pullOf(number);
      const last = comments.pop();
      if (last === undefined) throw new Error('there is no comment');
      comments.push({ ...last, body, editedAt: Math.max(state.now(), last.at + 1_000) });
      state.changed();
    },
    dismiss(number, by) {
      const review = pullOf(number).reviews.findLast((each) => each.by === by);
      if (review === undefined) throw new Error(`${by} has not reviewed it`);
      review.state = 'DISMISSED';
      state.changed();
    },
    async merge(number, method = 'merge') {
      const pull = pullOf(number);
      const refusal = await merge(state, pull, login, method);
      if (refusal !== undefined) throw new Error(refusal);
      return pull.merged?.commit ?? '';
    },
    close: (number) => close(state, pullOf(number)),
    updateBranch: (number) => updateBranch(state, pullOf(number), login),
    async open(branch, title) {
      const opened = open(state, { branch, base: 'main', title, body: '' }, login);
      if (typeof opened === 'string') throw new Error(opened);
      return opened.number;
    },
    push: (branch, files, message = 'Change') => push(state, { login, branch, files, message }),
    forcePush: (branch, onto, files) => push(state, { login, branch, files, message: 'Rewrite', onto }),
    setStatus(commit, context, verdict) {
      const status = { context, state: verdict, description: '', url: null, by: login };
      const all = state.statuses.get(commit) ?? [];
      state.statuses.set(commit, [...all, { ...status, id: state.next(), at: state.now() }]);
      state.changed();
    },
  };
}

async function updateBranch(
  state: GitHostState,
  { branch, base, head }: PullRequest,
  author: string,
): Promise<void> {
  const { git } = state;
  const onto = headOf(state, base) ?? '';
  const tree = await git.mergeTree(head, onto);
  const message = `Merge branch '${base}' into ${branch}\n`;
  const commit =
    tree === undefined ? undefined : git.makeCommit({ tree, parents: [head, onto], message, author });
  if (commit === undefined || !git.moveBranch(branch, commit, head)) throw new Error('merge conflict');
  syncPullsWithBranch(state, branch, author);
}

interface Push {
  readonly login: string;
  readonly branch: string;
  readonly files: Readonly<Record<string, string | null>>;
  readonly message: string;
  readonly onto?: string;
}

async function push(state: GitHostState, { login, branch, files, message, onto }: Push): Promise<string> {
  const { git } = state;
  const old = headOf(state, branch);
  const parent = onto ?? old ?? headOf(state, 'main') ?? '';
  const changes = Object.entries(files).map(([path, text]) => ({ path, text }));
  const tree = git.makeTree(parent, changes);
  const commit =
    tree === undefined ? undefined : git.makeCommit({ tree, parents: [parent], message, author: login });
  if (commit === undefined || !git.moveBranch(branch, commit, old)) throw new Error('the push was refused');
  syncPullsWithBranch(state, branch, login);
  return commit;
}
