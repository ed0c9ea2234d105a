/**
 * Decides whether an open pull request really has a merge conflict.
 *
 * Gitea rechecks every open pull request after each push to the base branch, and reports it as not mergeable until that
 * check has finished. Mistaking this for a conflict would close a good pull request and discard its approval.
 */

import { LRUCache } from 'lru-cache';
import type { Call } from '../core/call.ts';
import type { CommitId } from '../core/names.ts';
import type { Proposal } from '../ports/git-host.ts';
import type { ProposalRecord } from './proposal.ts';
import type { ProposalWatchOptions } from './watch-options.ts';

type ConflictOptions = Pick<ProposalWatchOptions, 'gitHost' | 'clock' | 'conflictMs'>;

/** The Git host's report that a pull request is not mergeable. */
interface Report {
  /** The base branch's head at the time of the report. */
  readonly base: CommitId;
  readonly since: number;
  readonly isConfirmed: boolean;
}

export class MergeConflicts {
  readonly #options: ConflictOptions;
  /** Keyed by the pull request's head commit. */
  readonly #reports = new LRUCache<CommitId, Report>({ max: 1_000 });

  constructor(options: ConflictOptions) {
    this.#options = options;
  }

  /**
   * Confirms a conflict once the Git host has reported it for `conflictMs` without a push to the base branch, and the
   * files allow one. It then stays confirmed until the host stops reporting it. Throws the Git host's errors.
   */
  async check(record: ProposalRecord, pull: Proposal, call: Call): Promise<boolean> {
    const { gitHost, clock, conflictMs } = this.#options;
    if (pull.mergeable !== 'no') {
      this.#reports.delete(pull.head);
      return false;
    }
    const earlier = this.#reports.get(pull.head);
    if (earlier?.isConfirmed === true) return true;
    const base = await gitHost.head(pull.base, call);
    if (base === undefined) return false;
    const now = clock.monotonic();
    const since = earlier?.base === base ? earlier.since : now;
    const isConfirmed = now - since >= conflictMs && (await this.#mayConflict(record, pull, base, call));
    this.#reports.set(pull.head, { base, since, isConfirmed });
    return isConfirmed;
  }

  /**
   * Whether the base branch has changed one of the pull request's files, and differently from the pull request. Also
   * true if that is unknown, for example because a person has pushed to the branch.
   */
  async #mayConflict(
    { commit, files }: ProposalRecord,
    { head, mergeBase }: Proposal,
    base: CommitId,
    call: Call,
  ): Promise<boolean> {
    if (mergeBase === undefined || files === undefined || commit !== head) return true;
    const { gitHost } = this.#options;
    for (const file of files) {
      const [original, proposed, current] = await Promise.all(
        [mergeBase, head, base].map((at) => gitHost.readFile(file, at, call)),
      );
      if (current !== original && current !== proposed) return true;
    }
    return false;
  }
}
