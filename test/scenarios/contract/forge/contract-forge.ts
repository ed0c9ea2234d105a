import type { GitAdapter } from '../../../../src/adapters/clients/git/connect.ts';
import type { BranchName } from '../../../../src/core/names/git.ts';

/**
 * The kinds of token: the bot's usual one, one that can open pull requests but not change labels, a
 * read-only one, the repository admin's, and one that the host never issued.
 */
export type Token = 'bot' | 'unlabelled' | 'reader' | 'owner' | 'unknown';

/**
 * Actions that a second account performs on the host, without using the port. Each throws if it is
 * refused.
 */
export interface Person {
  readonly login: string;
  review(number: number, verdict: 'approve' | 'request-changes' | 'comment'): Promise<void>;
  comment(number: number, text: string): Promise<void>;
  /** Changes the newest comment, whoever wrote it. */
  editComment(number: number, text: string): Promise<void>;
  /** Opens a pull request from a branch to the base, and returns its number. */
  open(branch: string, title: string): Promise<number>;
  /** Also refused until the host has checked whether the pull request can be merged. */
  merge(number: number, method: 'merge' | 'squash' | 'rebase'): Promise<void>;
  /** Maps each file to its text, or to null to delete it. The branch must exist. */
  push(branch: string, files: Readonly<Record<string, string | null>>): Promise<void>;
  setStatus(commit: string, context: string, state: string): Promise<void>;
  /** The newest status of this context on a commit. */
  statusOf(commit: string, context: string): Promise<ShownStatus | undefined>;
}

export interface ShownStatus {
  readonly context: string;
  readonly state: string;
  readonly description: string;
  readonly url: string | null;
  readonly by: string;
}

/** A host with one repository whose base has README.md, apps/a.yaml and apps/b.yaml, and no protection. */
export interface ContractForge {
  readonly base: BranchName;
  readonly botLogin: string;
  readonly reviewer: Person;
  connect(token: Token): GitAdapter;
  /** Adds a webhook to the repository, as its owner does. */
  addHook(url: string): Promise<void>;
  setArchived(archived: boolean): Promise<void>;
  /** Whether pull requests can still be closed in an archived repository. */
  readonly closesInArchive: boolean;
}
