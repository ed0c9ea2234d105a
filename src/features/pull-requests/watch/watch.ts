/**
 * Polls the stored proposals while this bot pod is the leader.
 *
 * The bot polls because a homelab is often behind NAT, and webhooks get lost. A webhook only triggers an earlier check.
 */

import { type Call, within } from '../../../core/async/call.ts';
import { isKnownError } from '../../../core/errors.ts';
import { everyWhileLeading, type Loop } from '../../../engine/loops.ts';
import type { StoredProposal } from '../../../workflows/proposals/proposal.ts';
import { reportingGitFailures } from './git-failures.ts';
import { advanceProposal } from './lifecycle.ts';
import { MergeConflicts } from './merge-conflicts.ts';
import { ProposalMessages } from './messages.ts';
import { type ProposalWatchOptions, proposalCheckTimeoutMs } from './options.ts';
import type { ProposalMemory } from './phases/context.ts';
import { holdUnconfigured } from './phases/unconfigured.ts';

/** The timeout for checking all proposals, one after another. */
const roundTimeoutMs = 60 * proposalCheckTimeoutMs;

export class ProposalWatch {
  readonly #options: ProposalWatchOptions;
  readonly #messages: ProposalMessages;
  readonly #conflicts: MergeConflicts;
  /** By proposal ID. */
  readonly #memories = new Map<string, ProposalMemory>();
  #problem: string | undefined;
  #storedCount: number | undefined;

  constructor(options: ProposalWatchOptions) {
    this.#options = options;
    this.#messages = new ProposalMessages(options, (id) => this.#isStillProposing(id));
    this.#conflicts = new MergeConflicts(options);
  }

  loops(): readonly Loop[] {
    const { clock, pollMs, requestPollMs, role } = this.#options;
    let polledAt = Number.NEGATIVE_INFINITY;
    const loop = everyWhileLeading(this.#options, {
      name: 'pull request monitoring',
      everyMs: Math.min(pollMs, requestPollMs ?? pollMs),
      timeoutMs: roundTimeoutMs,
      isLeader: () => role() === 'leader',
      work: (call) => {
        const isPollDue = requestPollMs === undefined || clock.monotonic() - polledAt >= pollMs;
        if (isPollDue) polledAt = clock.monotonic();
        return this.#checkAll((stored) => isPollDue || this.#isCheckRequested(stored), call);
      },
      forget: () => {
        this.#problem = undefined;
        this.#storedCount = undefined;
        this.#messages.forgetAll();
      },
    });
    return [loop];
  }

  problems(): readonly string[] {
    return this.#problem === undefined ? [] : [this.#problem];
  }

  /** Reports how many proposals are open, or merged but not yet applied. */
  readings(): { readonly proposals?: number } {
    return this.#options.role() === 'leader' ? { proposals: this.#storedCount } : {};
  }

  #isCheckRequested({ record }: StoredProposal): boolean {
    return (
      record.checkRequestedAt !== undefined &&
      this.#memories.get(record.id)?.handledRequest !== record.checkRequestedAt
    );
  }

  #isStillProposing(id: string): boolean {
    return this.#memories.get(id)?.isStillProposing === true;
  }

  async #checkAll(isDue: (stored: StoredProposal) => boolean, call: Call): Promise<void> {
    const { gitops, role } = this.#options;
    const { signal } = call;
    const all = await gitops.proposals.list(call).catch((error: unknown) => this.#recordError(error, signal));
    this.#storedCount = all?.length;
    if (all === undefined) return;
    const due = all.filter((stored) => isDue(stored) || this.#isStillProposing(stored.record.id));
    if (due.length > 0 || all.length === 0) this.#problem = undefined;
    for (const stored of due) {
      if (signal.aborted || role() !== 'leader') return;
      const { requestId, actor } = stored.record;
      await within({ signal, requestId, actor }, proposalCheckTimeoutMs, 'checking a proposal', (limited) =>
        this.#checkOne(stored, isDue(stored), limited),
      ).catch((error: unknown) => this.#recordError(error, signal));
    }
  }

  async #checkOne(stored: StoredProposal, isDue: boolean, call: Call): Promise<void> {
    const [options, messages] = [this.#options, this.#messages];
    const { id, checkRequestedAt, view } = stored.record;
    const memory = this.#memories.get(id) ?? {};
    this.#memories.set(id, memory);
    if (memory.isStillProposing !== false)
      memory.isStillProposing = (await options.operations.journalState(id, call)) === 'open';
    if (memory.isStillProposing && !isDue) return;
    memory.handledRequest = checkRequestedAt;
    const clearMemory = (): void => {
      messages.forget(id);
      this.#memories.delete(id);
    };
    const context = { ...options, stored, call, messages, conflicts: this.#conflicts, memory, clearMemory };
    const inView = view === undefined ? {} : options.inView?.(view);
    await reportingGitFailures(context, () =>
      inView === undefined
        ? holdUnconfigured({ ...context, changeView: undefined })
        : advanceProposal({ ...context, ...inView }),
    );
  }

  /**
   * Logs an error and keeps it for `problems`, instead of throwing it. The other proposals are thus still checked,
   * and this one is retried at the next poll.
   */
  #recordError(error: unknown, signal: AbortSignal): undefined {
    if (signal.aborted) return undefined;
    if (!isKnownError(error)) throw error;
    if (this.#problem === undefined) {
      this.#options.log.warn({ code: error.code, reason: error.problem }, 'could not check proposals');
    }
    this.#problem = `pull request checks are failing while ${error.activity}: ${error.problem}`;
    return undefined;
  }
}
