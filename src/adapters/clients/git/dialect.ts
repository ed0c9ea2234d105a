/** Defines the operations that differ between Git hosts. */

import type { Call } from '../../../core/async/call.ts';
import type { ChatelaineError } from '../../../core/errors.ts';
import type { BranchName } from '../../../core/names/git.ts';
import { CommitId } from '../../../core/names/names.ts';
import type {
  Ancestry,
  Change,
  Committed,
  Push,
  RepositoryInfo,
  Review,
  Tristate,
} from '../../../core/ports/git-host.ts';
import type { PageSize } from './pagination.ts';
import { HostClient, type Request } from './request.ts';
import { Pull } from './schemas.ts';

/**
 * Implemented in github/github.ts and gitea/gitea.ts. The shared logic, including every check before a change, is in git-host.ts
 * and pull-requests.ts.
 */
export interface Dialect {
  readonly host: RepositoryInfo['host'];
  /** Returns the login of the bot's account. */
  readonly bot: (call: Call) => Promise<string>;
  /** Whether the token has admin access. Only set if the host reports a token's permissions. */
  readonly isAdmin?: (call: Call) => Promise<Tristate>;
  /**
   * Explains a refusal that is caused by the kind of token, so that granting more permissions would not help. Returns
   * undefined if the cause is something else.
   */
  readonly tokenProblem: (call: Call) => Promise<ChatelaineError | undefined>;
  readonly tokenExpiry?: (call: Call) => Promise<string | undefined>;
  readonly pageSize: PageSize;

  readonly head: (branch: BranchName, call: Call) => Promise<CommitId | undefined>;
  readonly isDescendant: (commits: Ancestry, call: Call) => Promise<boolean>;
  /** Commits the change. `head` is the branch's latest commit, or undefined if the branch must be created. */
  readonly commit: (change: Change, head: CommitId | undefined, call: Call) => Promise<Committed>;
  /** The branch must exist. */
  readonly deleteBranch: (branch: BranchName, call: Call) => Promise<void>;

  /** Returns query parameters that narrow a pull request list to the bot's branch, as far as the host supports it. */
  readonly branchQuery: (branch: BranchName, bot: string) => string;
  /** Like `branchQuery`, but for pull requests by any author. Only the first page, with the latest results, is read. */
  readonly anyAuthorQuery: (branch: BranchName) => string;
  readonly branchName: (pull: Pull) => string;
  /**
   * Returns the commit whose files the host lists for a pull request. After the merge, that is the head commit at the
   * time of the merge, even if the branch has since moved or been deleted.
   */
  readonly recordedHead: (pull: Pull, call: Call) => Promise<CommitId>;
  /**
   * Returns the reviews, with `commit` removed from each approval whose reviewer may have seen different changes than
   * that commit contains.
   */
  readonly confirmApprovals: (
    reviews: readonly Review[],
    readPull: () => Promise<Pull>,
    call: Call,
  ) => Promise<readonly Review[]>;
  readonly pushes: (pull: Pull, call: Call) => Promise<readonly Push[]>;
  /**
   * For each required permission, a request that tests it without changing anything. Writes are deliberately invalid:
   * the host rejects them as invalid if the token has the permission, and as forbidden otherwise.
   */
  readonly probes: Readonly<Record<string, Request>>;
  readonly protection: (base: BranchName, call: Call) => Promise<Protection>;
  /** Like `Protection.refusesBotCommits`, with fewer requests. Absent if the host doesn't show that rule. */
  readonly refusesBotCommits?: (base: BranchName, call: Call) => Promise<boolean>;
  readonly addLabels: (number: number, labels: readonly string[], call: Call) => Promise<void>;
  /** Whether the bot can add this label to a pull request: the label exists, or the token can create it. */
  readonly canLabel: (label: string, call: Call) => Promise<boolean>;
}

/** The protection rules of the base branch. A field is absent if the host doesn't show it to this token. */
export interface Protection {
  /** False if the repository's pricing plan doesn't include branch protection. */
  readonly isInPlan?: boolean;
  readonly requiredChecks?: readonly string[];
  readonly botMayPush?: boolean;
  /** `unknown` if a rule exists whose settings the token can't read. */
  readonly botMayMerge?: 'yes' | 'once-approved' | 'no' | 'unknown';
  /** The branch requires signed commits, and the bot's aren't signed. */
  readonly refusesBotCommits?: boolean;
}

export interface Connection {
  readonly host: HostClient;
  readonly dialect: Dialect;
}
