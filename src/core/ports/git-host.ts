/** The port for the Git host. */

import type { Call } from '../async/call.ts';
import type { BranchName, RepoPath, RepositoryName } from '../names/git.ts';
import type { CommitId } from '../names/names.ts';
import type { GitBranch } from './deployer.ts';

/** Forgejo counts as `gitea`. */
export const gitHostKinds = ['github', 'gitea'] as const;

export type GitHostKind = (typeof gitHostKinds)[number];

/**
 * One repository on one Git host (GitHub, Gitea or Forgejo). The bot can open pull requests ("proposals"), but
 * deliberately has no method to merge them.
 *
 * Every method may throw forge-unreachable (no response, or one that isn't from the host; a write may have been
 * executed), forge-denied (the token is invalid or lacks a permission), forge-rate-limited (`retryAt` says when to
 * retry), forge-missing (the repository or the requested object doesn't exist for this token) and forge-unexpected.
 * Writes also throw forge-archived, except that Gitea still closes pull requests in an archived repository. Unless
 * noted otherwise, every method is safe to repeat: a write first checks whether it has already been done, so a call
 * whose response was lost can simply be retried.
 */
export interface GitHost {
  readonly repository: RepositoryName;
  /** The branch that the cluster is deployed from, and that pull requests target. */
  readonly base: BranchName;

  /** The repository's settings and the bot's permissions in it. Cached for a minute. */
  info(call: Call): Promise<RepositoryInfo>;

  /** Whether the base branch is known to require signed commits, while the bot's aren't signed. */
  lacksRequiredSignature(call: Call): Promise<boolean>;

  /** The date on which the bot's token expires, if the host reports one. Only GitHub does, for a personal token. */
  tokenExpiry(call: Call): Promise<string | undefined>;

  /** The newest commit of a branch; undefined if there is no such branch. */
  head(branch: BranchName, call: Call): Promise<CommitId | undefined>;
  /** A file's text at a commit; undefined if there is no such file. Throws forge-unexpected above 1 MB, or above 10 MB with `large`. */
  readFile(path: RepoPath, at: CommitId, call: Call, size?: 'large'): Promise<string | undefined>;
  /** A directory's entries at a commit, sorted by name; undefined if the directory doesn't exist. `''` is the root. */
  listFolder(path: RepoPath | '', at: CommitId, call: Call): Promise<readonly FolderEntry[] | undefined>;
  /** Every file of a commit, with the ID of its contents. Undefined if the repository is too large to list. */
  listFiles(at: CommitId, call: Call): Promise<readonly ListedFile[] | undefined>;
  /**
   * Whether a commit contains another; every commit contains itself. False for a commit that the host doesn't
   * know. A squash or a rebase creates new commits, so check a proposal's `mergeCommit`, not its `head`.
   */
  isDescendant(commits: Ancestry, call: Call): Promise<boolean>;

  /**
   * Commits these files to a branch on top of `parent`, and creates the branch if necessary. Safe to repeat:
   * if the branch's newest commit already is this change, it is returned with `created: false`. Throws
   * forge-conflict if the branch has anything else or isn't the bot's own, or if `parent` already has the
   * whole change: nothing is overwritten.
   */
  commit(change: Change, call: Call): Promise<Committed>;
  /**
   * Deletes one of the bot's own branches. A missing branch is not an error. Throws forge-conflict for any other
   * branch.
   */
  deleteBranch(branch: BranchName, call: Call): Promise<void>;

  /** Every pull request from this branch to the base, in any state, newest first. */
  findProposals(branch: BranchName, call: Call): Promise<readonly Proposal[]>;
  /**
   * The newest pull request from this branch by any author, among the fifty most recently updated. Use
   * `findProposals` to find the bot's own, however old they are.
   */
  newestProposal(branch: BranchName, call: Call): Promise<Proposal | undefined>;
  /**
   * Opens a pull request from a branch to the base, or adds `labels` to the one that is already open. Throws
   * forge-conflict if the branch adds nothing to the base, and forge-missing if the branch doesn't exist.
   */
  openProposal(proposal: NewProposal, call: Call): Promise<Proposal>;
  /** Throws forge-missing. */
  proposal(number: number, call: Call): Promise<Proposal>;
  /**
   * Closes a pull request without merging. One that is already closed or merged is returned unchanged, so check its
   * state.
   */
  closeProposal(number: number, call: Call): Promise<Proposal>;
  /**
   * Comments on a pull request at most once. `mark` is an ID (letters, digits and hyphens) that is hidden in the
   * comment's text. If a comment with that ID already exists, no second one is posted.
   */
  comment(
    number: number,
    comment: { readonly mark: string; readonly text: string },
    call: Call,
  ): Promise<void>;
  /**
   * The files that a pull request adds, changes or removes, also after its merge. A renamed file is listed under both
   * names. Names that aren't a valid `RepoPath` are left out, and a list of a thousand files may be incomplete.
   * Throws forge-conflict while the host would still list the files of an earlier push.
   */
  changedFiles(number: number, call: Call): Promise<readonly RepoPath[]>;
  /**
   * The latest pushes to a pull request's branch, oldest first, as the host recorded them. The list can have gaps, and
   * a push can take some seconds to appear.
   */
  pushes(number: number, call: Call): Promise<readonly Push[]>;
  /** Every submitted review, oldest first. If a person has submitted several, the caller should use only the newest. */
  reviews(number: number, call: Call): Promise<readonly Review[]>;

  /**
   * Lists the approvals that people gave by posting the comment `/approve COMMIT`, oldest first. The bot accepts such
   * comments because the hosts' web pages accept no reviews after a merge. Threat: anyone with write access can edit
   * other people's comments, so edited comments are ignored.
   */
  commentedApprovals(number: number, call: Call): Promise<readonly Review[]>;

  /**
   * Sets a commit status, unless the newest status in that context is identical and was set by the bot. Threat:
   * anyone with write access can set any status, so a status set by someone else is replaced.
   */
  setStatus(commit: CommitId, status: NewStatus, call: Call): Promise<void>;
}

/** All branches that the bot writes to begin with this. */
export const ownBranchPrefix = 'chatelaine/';

/** `unknown` means that the host doesn't report it, so only an attempt would tell. */
export type Tristate = 'yes' | 'no' | 'unknown';

export interface RepositoryInfo {
  readonly host: GitHostKind;
  readonly repository: RepositoryName;
  /** The web page's URL. */
  readonly url: string;
  readonly base: BranchName;
  /** The branch that `HEAD` points to, if the host reports it. */
  readonly defaultBranch?: string | undefined;
  readonly archived: boolean;
  /**
   * True if the host's `mergedBy` can't be trusted, which is the case for Gitea with `autodetect_manual_merge`. If
   * someone merges a pull request by pushing to the base branch, Gitea then reports the pushed commit's author as
   * `mergedBy`, and anyone can forge a commit's author.
   */
  readonly isMergerGuessed?: boolean;
  /** The bot's account name on the host. */
  readonly bot: string;
  /** Whether the token has admin access to this repository, which it shouldn't have. */
  readonly isAdmin: Tristate;
}

export interface FolderEntry {
  readonly name: string;
  readonly kind: 'file' | 'folder' | 'other';
}

export interface ListedFile {
  readonly path: string;
  readonly blob: string;
}

export async function baseBranch(host: GitHost, call: Call): Promise<GitBranch> {
  const { url, defaultBranch = host.base } = await host.info(call);
  return { url, branch: host.base, isDefault: defaultBranch === host.base };
}

export interface Ancestry {
  readonly ancestor: CommitId;
  readonly of: CommitId;
}

export type FileChange =
  { readonly path: RepoPath; readonly text: string } | { readonly path: RepoPath; readonly remove: true };

export interface Change {
  readonly branch: BranchName;
  readonly parent: CommitId;
  /** The whole commit message, including its trailers: see `withTrailers`. */
  readonly message: string;
  readonly files: readonly FileChange[];
}

export interface Committed {
  readonly commit: CommitId;
  /** False if the commit already existed. */
  readonly created: boolean;
}

export interface NewProposal {
  readonly branch: BranchName;
  readonly title: string;
  readonly body: string;
  /** Labels in addition to the bot's own. Missing labels are created if the token has permission. */
  readonly labels?: readonly string[];
  /** Accounts whose review is requested. Accounts that the host rejects are skipped. */
  readonly reviewers?: readonly string[];
}

export interface Proposal {
  readonly number: number;
  /** The web page's URL. */
  readonly url: string;
  readonly title: string;
  readonly body: string;
  readonly branch: BranchName;
  readonly base: BranchName;
  readonly state: 'open' | 'closed' | 'merged';
  readonly author: string;
  readonly labels: readonly string[];
  /**
   * The branch's newest commit, or its last commit before the merge or close. After a merge, only the `proposal`
   * method reports this reliably.
   */
  readonly head: CommitId;
  /**
   * Applies to an open pull request. unknown: the host is still checking (Gitea never checks drafts). no: it
   * conflicts with the base. Gitea also says `no` while it is checking, which can take minutes on a busy server.
   */
  readonly mergeable: Tristate;
  /** The newest commit that the branch shares with the base. Only Gitea reports it. */
  readonly mergeBase?: CommitId | undefined;
  /** For a merged pull request: the commit on the base that contains the change, whatever the merge method. */
  readonly mergeCommit?: CommitId;
  /** For a merged pull request: a commit on the base from before the merge, and at least as new as the branch's start. */
  readonly beforeMerge?: CommitId | undefined;
  readonly mergedBy?: string;
  /** ISO 8601. */
  readonly createdAt: string;
  readonly updatedAt: string;
  readonly endedAt?: string;
}

export interface Push {
  /** The account that pushed, whatever the commits name as their author. Absent if it is unknown. */
  readonly by?: string | undefined;
  /** The branch's previous head. Absent if the branch is new, or if the host doesn't tell. */
  readonly before?: CommitId | undefined;
  readonly after: CommitId;
}

export interface Review {
  readonly by: string;
  /** A review can be `dismissed` by its author or by someone with permission. */
  readonly verdict: 'approved' | 'changes-requested' | 'commented' | 'dismissed';
  /**
   * The reviewed commit, or one with identical changes. Absent if the host no longer knows it, or if an approval can't
   * be confirmed for the commit that the host names.
   */
  readonly commit?: CommitId;
  /** ISO 8601. */
  readonly at: string;
}

export interface NewStatus {
  /** The status's name on the host, such as `chatelaine/second-person`. */
  readonly context: string;
  readonly state: 'pending' | 'success' | 'failure';
  /** Truncated to 140 characters, the lowest limit among the hosts. */
  readonly description: string;
  readonly url?: string;
}

/**
 * The result of receiving one webhook request. 'again' means that the same request was received before. 'unreadable'
 * means that its signature is valid, but its content can't be parsed.
 */
export type DeliveryResult = 'taken' | 'again' | 'refused' | 'unreadable';

/**
 * Receives the Git host's webhooks. The bot never trusts a webhook's content: a webhook only prompts the bot to ask
 * the host's API for the current state.
 */
export interface WebhookReceiver {
  /** `headers` have lower-case names; `body` has the exact bytes that were sent. Never throws. */
  receive(headers: Readonly<Record<string, string | undefined>>, body: Uint8Array): DeliveryResult;
}

/** The commit status that shows reviewers who has approved. Branch protection doesn't need to require it. */
export const approvalContext = 'chatelaine/second-person';

/** Maps Slack user IDs to their logins on the Git host. Several people may share a login. */
export type LoginsByPerson = ReadonlyMap<string, readonly string[]>;

/** Fewer than the 30 days that GitHub gives a new token by default. */
export const tokenNoticeDays = 14;

export const renewTokenAdvice = 'Create a new token, and replace the one configured in git.auth.';

/** Explains `lacksRequiredSignature`, in the same words for the doctor, a pull request and a refused commit. */
export function describeUnsignedCommits(
  base: BranchName,
): Readonly<Record<'problem' | 'cause' | 'fix', string>> {
  return {
    problem: `${base} requires signed commits, which blocks the bot’s pull requests`,
    cause: 'GitHub doesn’t sign commits that are made with a token',
    fix: 'Use a GitHub App instead of the token. GitHub signs an App’s commits.',
  };
}
