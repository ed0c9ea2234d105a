/**
 * Decides whether an open pull request really has a merge conflict.
 *
 * Gitea rechecks every open pull request after each push to the base branch, and reports it as not mergeable until that
 * check has finished. Mistaking this for a conflict would close a good pull request and discard its approval.
 */

import { LRUCache } from 'lru-cache';
import type { Call } from '../../../core/async/call.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import type { CommitId } from '../../../core/names/names.ts';
import type { Proposal } from '../../../core/ports/git-host.ts';
import type { ProposalRecord } from '../../../workflows/proposals/proposal.ts';
import type { ProposalWatchOptions } from './options.ts';

type ConflictOptions = Pick<ProposalWatchOptions, 'gitHost' | 'clock' | 'conflictMs'>;

/**
 * If the files don't explain the Git host's report, it is only believed after this multiple of `conflictMs`. It can't
 * be ignored for good: comparing files doesn't find every conflict, and Gitea's check can get stuck.
 */
const unexplainedFactor = 60;

/** The Git host's report that a pull request is not mergeable. */
interface Report {
  /** The base branch's head at the time of the report. Undefined if pushes to it don't affect the report. */
  readonly base: CommitId | undefined;
  readonly since: number;
  /** Whether the files could conflict. Undefined until they have been compared. */
  mayConflict?: boolean;
  isConfirmed?: boolean;
}

export class MergeConflicts {
  readonly #options: ConflictOptions;
  /** Keyed by the pull request's head commit. */
  readonly #reports = new LRUCache<CommitId, Report>({ max: 1_000 });

  constructor(options: ConflictOptions) {
    this.#options = options;
  }

  /**
   * Returns whether the conflict is confirmed. It then stays confirmed until the Git host stops reporting it. A failed
   * request to the host confirms nothing and isn't thrown, so that the caller still updates the approval.
   */
  async check(record: ProposalRecord, pull: Proposal, call: Call): Promise<boolean> {
    if (pull.mergeable !== 'no') {
      this.#reports.delete(pull.head);
      return false;
    }
    if (this.#reports.get(pull.head)?.isConfirmed === true) return true;
    return this.#confirm(record, pull, call).catch(fallBackTo(false, call));
  }

  async #confirm(record: ProposalRecord, pull: Proposal, call: Call): Promise<boolean> {
    const { clock, conflictMs } = this.#options;
    const report = await this.#trackReport(pull, call);
    const elapsedMs = clock.monotonic() - report.since;
    if (elapsedMs < conflictMs) return false;
    const isOverdue = elapsedMs >= conflictMs * unexplainedFactor;
    if (!isOverdue) report.mayConflict ??= await this.#mayConflict(record, pull, report, call);
    report.isConfirmed = isOverdue || report.mayConflict === true;
    return report.isConfirmed;
  }

  /** Returns the current report. On Gitea, each push to the base branch starts a new check, and thus a new report. */
  async #trackReport({ head, base: branch, mergeBase }: Proposal, call: Call): Promise<Report> {
    const { gitHost, clock } = this.#options;
    const base = mergeBase === undefined ? undefined : await gitHost.head(branch, call);
    const earlier = this.#reports.get(head);
    if (earlier !== undefined && earlier.base === base) return earlier;
    const report = { base, since: clock.monotonic() };
    this.#reports.set(head, report);
    return report;
  }

  /**
   * Whether the base branch has changed one of the pull request's files, and differently from the pull request. Also
   * true if the files can't be compared, for example because a person has pushed to the branch.
   */
  async #mayConflict(
    { commit, files }: ProposalRecord,
    { head, mergeBase }: Proposal,
    { base }: Report,
    call: Call,
  ): Promise<boolean> {
    if (mergeBase === undefined || base === undefined || files === undefined || commit !== head) return true;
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
