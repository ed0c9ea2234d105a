/** Defines the operations that differ between Git hosts. */

import { z } from 'zod';
import type { Call } from '../../core/call.ts';
import type { ChatelaineError } from '../../core/errors.ts';
import { type BranchName, CommitId } from '../../core/names.ts';
import {
  type Ancestry,
  type Change,
  type Committed,
  ownBranchPrefix,
  type RepositoryInfo,
} from '../../ports/git-host.ts';
import { gitHostFault, type Host, type PageSize, type Request } from './request.ts';

/**
 * Implemented in github.ts and gitea.ts. The shared logic, including every check before a change, is in connect.ts
 * and pull-requests.ts.
 */
export interface Dialect {
  readonly host: RepositoryInfo['host'];
  /** Returns the login of the bot's account. */
  readonly bot: (call: Call) => Promise<string>;
  /**
   * Returns the token's permissions, if the host reports them. The account's role in the repository is read
   * separately.
   */
  readonly rights: (call: Call) => Promise<Partial<RepositoryInfo['may']>>;
  /**
   * Explains a refusal that is caused by the kind of token, so that granting more permissions would not help. Returns
   * undefined if the cause is something else.
   */
  readonly tokenProblem: (call: Call) => Promise<ChatelaineError | undefined>;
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
   * Returns the head commit of a pull request at the time of its merge, even if the branch has since moved or been
   * deleted.
   */
  readonly mergedHead: (pull: Pull, call: Call) => Promise<CommitId>;
  /**
   * Invalid requests that test the token's permissions without changing anything. The host rejects each as invalid if
   * the token has the permission, and as forbidden otherwise.
   */
  readonly probes: readonly Request[];
  readonly protection: (base: BranchName, call: Call) => Promise<Protection>;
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
}

export function branchHasOtherCommits(host: Host, { branch }: Change, head: CommitId): ChatelaineError {
  return conflict(
    host,
    `committing to ${branch}`,
    `the branch ${branch} already has something else on it (${head.slice(0, 8)})`,
    'Check that branch and its proposal. If nobody needs them, delete the branch and ask again.',
  );
}

const right = 'Contents: write';

function conflict(host: Host, doing: string, wrong: string, next: string): ChatelaineError {
  const attempt = host.describe({ path: '', method: 'POST', doing, right });
  return gitHostFault(attempt, { code: 'forge-conflict', wrong, next });
}

/** The branch changed between our check and our write. */
export function branchMoved(host: Host, { branch }: Change): ChatelaineError {
  return conflict(
    host,
    `committing to ${branch}`,
    `the branch ${branch} was changed by somebody else in the meantime`,
    'Ask again: the plan is made anew.',
  );
}

export function nothingToCommit(host: Host, { branch, parent }: Change): ChatelaineError {
  return conflict(
    host,
    `committing to ${branch}`,
    `commit ${parent.slice(0, 8)} already has this whole change`,
    'There is nothing to propose.',
  );
}

export function nothingToPropose(host: Host, branch: BranchName, base: BranchName): ChatelaineError {
  return conflict(
    host,
    `opening a proposal from ${branch}`,
    `${base} holds everything that is on ${branch}`,
    'It was merged already, or nothing was committed.',
  );
}

/**
 * Throws forge-conflict unless the branch is one of the bot's own. Threat: a forged operation or a bug in the bot
 * could otherwise change the base branch without approval.
 */
export function assertOwnBranch(host: Host, branch: BranchName, base: BranchName): void {
  if (branch.startsWith(ownBranchPrefix) && branch !== base) return;
  throw conflict(
    host,
    `changing the branch ${branch}`,
    `it doesn’t begin with ${ownBranchPrefix}, or the cluster runs from it`,
    'Nothing to do: the bot changes no branch but its own.',
  );
}

export const Repository = z.object({
  archived: z.boolean(),
  private: z.boolean(),
  html_url: z.string(),
  autodetect_manual_merge: z.boolean().nullish(),
  permissions: z.object({ admin: z.boolean().optional(), push: z.boolean().optional() }).optional(),
});

export const Sha = z.object({ sha: CommitId });

export const Account = z.object({ login: z.string() });

export const Comment = z.object({
  body: z.string().nullish(),
  user: Account.nullish(),
  created_at: z.string().nullish(),
  updated_at: z.string().nullish(),
});

export const Review = z.object({
  id: z.int(),
  user: Account.nullish(),
  state: z.string(),
  commit_id: CommitId.nullish().catch(undefined),
  submitted_at: z.string().nullish(),
  /** Gitea only. GitHub reports a dismissal in `state`. */
  dismissed: z.boolean().nullish(),
});

export const Entries = z.array(z.object({ name: z.string(), type: z.string() }));

/** The full tree of a commit. Only Gitea paginates it and returns a total count. */
export const Tree = z.object({
  tree: z
    .array(z.object({ path: z.string(), mode: z.string(), type: z.string() }))
    .nullish()
    .transform((entries) => entries ?? []),
  truncated: z.boolean(),
  total_count: z.int().nullish(),
});

export const File = z.object({
  type: z.string(),
  encoding: z.string().nullish(),
  content: z.string().nullish(),
  size: z.number(),
});

export const Status = z.object({
  id: z.int(),
  context: z.string(),
  /** GitHub calls this field `state`, and Gitea calls it `status`. */
  state: z.string().nullish(),
  status: z.string().nullish(),
  description: z.string().nullish(),
  target_url: z.string().nullish(),
  creator: Account.nullish(),
});

export const Pull = z.object({
  number: z.int(),
  html_url: z.string(),
  title: z.string(),
  body: z.string().nullish(),
  state: z.enum(['open', 'closed']),
  merged_at: z.string().nullish(),
  closed_at: z.string().nullish(),
  created_at: z.string(),
  updated_at: z.string(),
  user: Account.nullish(),
  merged_by: Account.nullish(),
  merge_commit_sha: CommitId.nullish().catch(undefined),
  mergeable: z.boolean().nullish(),
  labels: z.array(z.object({ name: z.string() })).nullish(),
  head: z.object({
    ref: z.string(),
    sha: CommitId,
    label: z.string().nullish(),
    repo: z.object({ full_name: z.string() }).nullish(),
  }),
  base: z.object({ ref: z.string() }),
});

export type Pull = z.infer<typeof Pull>;
