/** The state of the mock Git host. */

import type { CommonFaults } from '../http-stand-in.ts';
import type { Repository } from './repository.ts';

export type Permission = 'contents' | 'pull_requests' | 'statuses' | 'issues' | 'administration';

/** A token and its write permissions. It can also read everything, like any token with access to the repository. */
export interface GitHostToken {
  readonly login: string;
  readonly writes: ReadonlySet<Permission>;
  /** The account's role in the repository, regardless of the token's own restrictions. */
  readonly role: 'admin' | 'write' | 'read';
  /** The scopes of a classic token. Fine-grained tokens have none. */
  readonly scopes?: readonly string[];
}

export interface PullRequest {
  readonly number: number;
  readonly title: string;
  readonly body: string;
  state: 'open' | 'closed';
  readonly author: string;
  readonly branch: string;
  readonly base: string;
  /** The head commit. It follows the branch while the pull request is open. */
  head: string;
  readonly labels: Set<string>;
  /** The users whose review was requested. */
  readonly reviewers: Set<string>;
  readonly createdAt: number;
  updatedAt: number;
  closedAt?: number;
  /** `onto` is the commit that the base branch pointed to before the merge. */
  merged?: { readonly commit: string; readonly by: string; readonly onto: string };
  readonly reviews: Review[];
  readonly comments: {
    readonly id: number;
    readonly by: string;
    readonly body: string;
    readonly at: number;
    readonly editedAt?: number;
  }[];
}

export interface Review {
  readonly id: number;
  readonly by: string;
  state: 'APPROVED' | 'CHANGES_REQUESTED' | 'COMMENTED' | 'DISMISSED';
  readonly commit: string;
  readonly at: number;
}

export interface CommitStatus {
  readonly id: number;
  readonly context: string;
  readonly state: string;
  readonly description: string;
  readonly url: string | null;
  readonly by: string;
  readonly at: number;
}

/** A repository webhook, as configured by an admin. */
export interface Webhook {
  readonly url: string;
  readonly active: boolean;
  readonly events: readonly string[];
  readonly contentType: 'json' | 'form';
  /** The HTTP status of the last delivery. Absent if nothing has been delivered yet. */
  readonly lastCode?: number;
}

export interface GitHostFaults extends CommonFaults {
  archived: boolean;
  /** Permissions that the bot's token lacks. */
  readonly lacks: Set<Permission>;
  /** Every request is rate-limited until this time, in epoch milliseconds. 0 turns the fault off. */
  limitedUntil: number;
  /** The secondary rate limit: requests are rejected with a message, but no header indicates the limit. */
  tooFast: boolean;
  /** Simulates GitHub Free, where private repositories have no rulesets, branch protection or drafts. */
  freePlan: boolean;
  /** A user owns the repository instead of an organization, so collaborators' fine-grained tokens can't access it. */
  ownedByPerson: boolean;
  /** The number of upcoming writes that succeed but lose their response. */
  loseAnswer: number;
  /** The maximum number of tree entries in one response. */
  mostEntries: number;
}

/** A repository with its pull requests and commit statuses. */
export interface RepositoryState {
  /** `owner/name`. */
  readonly repository: string;
  readonly git: Repository;
  readonly pulls: Map<number, PullRequest>;
  readonly statuses: Map<string, CommitStatus[]>;
  /** The status contexts that must succeed before a merge into the base branch. */
  readonly required: Set<string>;
  /** The ruleset rules of the base branch. Only the merge queue rule has an effect. */
  readonly rules: Rule[];
  readonly now: () => number;
  /** Returns a new unique ID. */
  readonly next: () => number;
  /** Notifies listeners of a visible change. */
  readonly changed: () => void;
}

/** A ruleset rule in GitHub's format. */
export interface Rule {
  readonly type: string;
  readonly parameters?: object;
}

export function newRepositoryState(
  given: Pick<RepositoryState, 'repository' | 'git' | 'now' | 'changed'>,
): RepositoryState {
  let last = 0;
  return {
    ...given,
    pulls: new Map(),
    statuses: new Map(),
    required: new Set(),
    rules: [],
    next: () => ++last,
  };
}

/** The repository state plus what only the API needs, such as tokens and faults. */
export interface GitHostState extends RepositoryState {
  readonly tokens: Map<string, GitHostToken>;
  readonly faults: GitHostFaults;
  readonly hooks: Webhook[];
  /** The labels defined in the repository, whether or not a pull request uses them. */
  readonly labels: Set<string>;
  readonly app: {
    readonly slug: string;
    readonly id: string;
    readonly installation: string;
    readonly publicKey: () => string;
  };
}

/** Returns the commit that a branch points to, or undefined if the branch doesn't exist. */
export function headOf(state: RepositoryState, branch: string): string | undefined {
  return state.git.resolve(`refs/heads/${branch}`);
}

/** Updates a branch's open pull requests: a push moves their head, and deleting the branch closes them. */
export function settleBranch(state: RepositoryState, branch: string): void {
  const head = headOf(state, branch);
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
  const refusal = whyNotMerged(state, pull);
  if (refusal !== undefined) return refusal;
  const base = headOf(state, pull.base) ?? '';
  const tree = await state.git.mergeTree(base, pull.head);
  if (tree === undefined) return 'Pull Request is not mergeable';
  const commit = await commitOf(state, { pull, base, tree, by, method });
  if (commit === undefined || !state.git.moveBranch(pull.base, commit, base)) {
    return 'Base branch was modified. Review and try the merge again.';
  }
  const isQueued = state.rules.some(({ type }) => type === 'merge_queue');
  pull.merged = { commit, by: isQueued ? 'github-merge-queue[bot]' : by, onto: base };
  close(state, pull);
  return undefined;
}

function whyNotMerged(state: RepositoryState, pull: PullRequest): string | undefined {
  if (pull.state !== 'open') return 'Pull Request is not mergeable';
  const missing = [...state.required].find(
    (context) => newestStatus(state, pull.head, context) !== 'success',
  );
  return missing === undefined ? undefined : `Required status check "${missing}" is expected.`;
}

interface Merging {
  readonly pull: PullRequest;
  readonly base: string;
  readonly tree: string;
  readonly by: string;
  readonly method: MergeMethod;
}

async function commitOf(
  state: RepositoryState,
  { pull, base, tree, by, method }: Merging,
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
