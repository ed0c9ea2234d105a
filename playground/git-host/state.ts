/** The state of the mock Git host. */

import type { CommonFaults } from '../http-stand-in.ts';
import type { Repository } from './repository.ts';

export type Permission = 'contents' | 'pull_requests' | 'statuses' | 'issues' | 'administration';

/**
 * An API token and its write permissions. Read permissions aren't modelled: any token with access to the repository
 * can read everything in it.
 */
export interface GitHostToken {
  readonly login: string;
  readonly writes: ReadonlySet<Permission>;
  /** The account's role in the repository, regardless of the token's own restrictions. */
  readonly role: 'admin' | 'write' | 'read';
  /** The scopes of a classic token. Fine-grained tokens have none. */
  readonly scopes?: readonly string[];
  /** As GitHub sends it: `2027-03-01 09:30:00 UTC`. The token keeps working. */
  readonly expiration?: string;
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

/**
 * An entry in the repository's activity log, with the branch's commit before and after an update. `before` is
 * undefined if the branch was created, and `after` if it was deleted.
 */
export interface BranchUpdate {
  readonly branch: string;
  /** The account that pushed. */
  readonly by: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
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
  /**
   * Simulates GitHub's secondary rate limit: requests get a 403 whose message mentions the limit, while the rate
   * limit headers still show remaining requests.
   */
  tooFast: boolean;
  /** Simulates GitHub Free, where private repositories have no rulesets, branch protection or drafts. */
  freePlan: boolean;
  /** A user owns the repository instead of an organization, so collaborators' fine-grained tokens can't access it. */
  ownedByPerson: boolean;
  /** The number of upcoming writes that succeed but lose their response. */
  loseAnswer: number;
  /** The maximum number of tree entries in one response. */
  mostEntries: number;
  /**
   * Every approval is reported as if it were for the pull request's current head commit, even if it was given for an
   * earlier commit. This can happen on GitHub after a push.
   */
  movesApprovals: boolean;
  /**
   * The number of upcoming reads that return 404 for an existing branch other than `main`, as if the branch had just
   * been created and weren't visible yet.
   */
  staleBranchReads: number;
  /** A ruleset forbids creating and updating branches. */
  restrictsBranches: boolean;
  /** The activity endpoint doesn't exist, as on old versions of GitHub Enterprise Server. */
  noActivity: boolean;
}

/** A repository with its pull requests and commit statuses. */
export interface RepositoryState {
  /** `owner/name`. */
  readonly repository: string;
  readonly git: Repository;
  readonly pulls: Map<number, PullRequest>;
  readonly statuses: Map<string, CommitStatus[]>;
  /** Oldest first. */
  readonly activity: BranchUpdate[];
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
  readonly ruleset_id?: number;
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
    activity: [],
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
  /** How the bot can bypass a ruleset, by its ID. Default: never. */
  readonly bypasses: Map<number, 'always' | 'pull_requests_only'>;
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
