/** Moves one stored proposal forward, according to its phase. */

import { isDeepStrictEqual } from 'node:util';
import type { Call } from '../../core/async/call.ts';
import type { Proposal } from '../../ports/git-host.ts';
import { phaseOfProposal } from '../phase.ts';
import type { StoredProposal } from '../proposal.ts';
import type { ProposalMessages } from './messages.ts';
import { freezeBlocking, type ProposalWatchOptions } from './options.ts';
import { VerifiedProposals } from './phases/awaiting-values.ts';
import { endClosedProposal } from './phases/closed.ts';
import { EditWatch } from './phases/editing.ts';
import { verifyMerge } from './phases/merged.ts';
import { OpenProposals } from './phases/open.ts';
import { finishReplacing } from './rebase.ts';

export class ProposalLifecycle {
  readonly #options: ProposalWatchOptions;
  readonly #messages: ProposalMessages;
  readonly #edits: EditWatch;
  readonly #open: OpenProposals;
  readonly #verified: VerifiedProposals;

  /** `onApplyEnded` is called with a proposal's ID when its 'apply' operation has ended or failed to start. */
  constructor(options: ProposalWatchOptions, messages: ProposalMessages, onApplyEnded: (id: string) => void) {
    this.#options = options;
    this.#messages = messages;
    this.#edits = new EditWatch(options, messages);
    this.#open = new OpenProposals(options, messages, this.#edits);
    this.#verified = new VerifiedProposals(options, messages, onApplyEnded);
  }

  /** Takes steps until the proposal has to wait for someone. Safe to repeat. */
  async advance(stored: StoredProposal, call: Call): Promise<void> {
    if (this.#verified.isBeingApplied(stored.record.id)) return this.#verified.releaseIfWaiting(stored, call);
    let next: StoredProposal | undefined = stored;
    while (next !== undefined) next = await this.#step(next, call);
  }

  /** Returns the updated proposal if it needs another step right away. */
  async #step(stored: StoredProposal, call: Call): Promise<StoredProposal | undefined> {
    const { record } = stored;
    const number = record.progress.proposal?.number;
    if (number === undefined) return this.#runPhase(stored, undefined, call);
    // After a merge conflict, the bot replaces the pull request with a new one. Finish that first, because it decides
    // which pull request to follow.
    const isReplacing = (record.rebasing ?? record.replaces) !== undefined;
    if (isReplacing && (await freezeBlocking(this.#options, record)) === undefined)
      return finishReplacing(this.#options, stored, call);
    if (record.messageRef === undefined) {
      const posted = await this.#messages.postMissing(stored, call);
      if (posted !== undefined) return posted;
    }
    return this.#runPhase(stored, await this.#options.gitHost.proposal(number, call), call);
  }

  async #runPhase(
    stored: StoredProposal,
    pull: Proposal | undefined,
    call: Call,
  ): Promise<StoredProposal | undefined> {
    const phase = phaseOfProposal(stored.record, pull);
    switch (phase.name) {
      case 'awaiting-pull-request':
        return this.#edits.checkBranch(stored, call);
      case 'open':
        return this.#open.check(stored, phase.pull, call);
      case 'closed':
        await endClosedProposal(this.#options, this.#messages, stored, call);
        return undefined;
      case 'merged':
      case 'held': {
        const verified = await verifyMerge(this.#options, this.#messages, { stored, ...phase }, call);
        // An edit can move the proposal to another mount, whose lifecycle continues at the next poll.
        if (verified !== undefined && isDeepStrictEqual(verified.record.view, stored.record.view))
          await this.#verified.check(verified, phase.commit, call);
        return undefined;
      }
      case 'awaiting-values':
        await this.#verified.check(stored, phase.commit, call);
        return undefined;
    }
  }
}
