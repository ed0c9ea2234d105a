/** The interface through which the playground uses the website of a mock or real Git host. */

import type { FileShown } from './read-diff.ts';

/** The actions that a user can perform on a pull request's page. After the merge, `approve` posts the bot's comment. */
export const pullActs = ['approve', 'push', 'merge', 'close'] as const;
export type PullAct = (typeof pullActs)[number];

export interface PullAction {
  readonly act: PullAct;
  readonly number: number;
  /** The account that performs the action. */
  readonly login: string;
}

/** A file on a pull request's branch. */
interface PullFile {
  readonly number: number;
  readonly path: string;
}

export interface GitHostWebsite {
  /** Every pull request, newest first. */
  pulls(): Promise<readonly PullShown[]>;
  /** Performs an action. Throws the Git host's error message if the action is rejected. */
  act(action: PullAction): Promise<void>;
  /** Throws if the file doesn't exist, or the pull request isn't open. */
  read(file: PullFile): Promise<string>;
  /** Commits the file's new text as this account. Throws like `act`. */
  edit(file: PullFile & { readonly login: string; readonly text: string }): Promise<void>;
  /** Calls the listener when the result of `pulls` may have changed. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void;
}

/** A pull request as its page shows it. */
export interface PullShown {
  readonly number: number;
  readonly title: string;
  /** Markdown. */
  readonly body: string;
  readonly url: string;
  readonly state: 'open' | 'merged' | 'closed';
  readonly author: string;
  readonly branch: string;
  readonly base: string;
  /** The first eight characters of the head commit's hash. */
  readonly head: string;
  readonly labels: readonly string[];
  readonly mergedBy?: string;
  readonly statuses: readonly StatusShown[];
  readonly reviews: readonly ReviewShown[];
  readonly comments: readonly { readonly by: string; readonly body: string }[];
  readonly files: readonly FileShown[];
}

export interface StatusShown {
  readonly context: string;
  readonly state: string;
  readonly description: string;
  readonly by: string;
  readonly required: boolean;
}

export interface ReviewShown {
  readonly by: string;
  readonly verdict: 'APPROVED' | 'CHANGES_REQUESTED' | 'COMMENTED' | 'DISMISSED';
  /** Whether the review applies to a commit before the current head. */
  readonly old: boolean;
}
