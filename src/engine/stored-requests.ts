/** Keeps each request in a journal until it is answered, so that another pod can answer it if this one dies. */

import type { Call } from '../core/async/call.ts';
import { fromStoredCard, type StoredCard, toStoredCard } from '../core/cards/stored-card.ts';
import { ChatelaineError } from '../core/errors.ts';
import type { StoredRequest } from '../core/ports/surface.ts';
import type { JournalEntry } from './journal/entry.ts';
import type { Journal } from './journal/journal.ts';
import { requestKind } from './operation.ts';

/** Threat: someone typed a secret value into the command. So the command's text is erased. */
const closedRequest: Partial<JournalEntry> = { phase: 'closed', state: {} };

/** Takes a journal back after a stall. Returns undefined if another pod has it. */
type Reclaim = (journal: Journal, call: Call) => Promise<Journal | undefined>;

export class StoredRequests {
  /** The journals of requests that haven't been answered, nor become an operation, by ID. */
  readonly unanswered = new Map<string, Journal>();
  /** Aborts the command that a request runs. A stall only aborts it before its operation has started. */
  readonly #commands = new WeakMap<Journal, AbortController>();
  readonly #reclaim: Reclaim;

  constructor(reclaim: Reclaim) {
    this.#reclaim = reclaim;
  }

  isOpen(journal: Journal): boolean {
    return this.unanswered.get(journal.id) === journal;
  }

  abortCommand(journal: Journal): void {
    this.#commands.get(journal)?.abort(journal.signal.reason);
  }

  /** Holds the journal until its request is closed, or becomes an operation. */
  hold(journal: Journal, call: Call): StoredRequest {
    const { requestId, actor, replyTo, state, fault, startedAt } = journal.entry;
    const { asked, answer: card } = state as Pick<StoredRequest, 'asked'> & { readonly answer?: StoredCard };
    const command = new AbortController();
    this.unanswered.set(journal.id, journal);
    this.#commands.set(journal, command);
    const giveUp = (): void => {
      if (!this.isOpen(journal)) return;
      this.unanswered.delete(journal.id);
      command.abort(journal.signal.reason);
    };
    journal.signal.addEventListener('abort', giveUp, { once: true });
    journal.startRenewing(call);
    const isReclaimable = (): boolean => journal.reclaimableEntry?.kind === requestKind;
    return {
      requestId,
      actor,
      replyTo,
      asked,
      askedAt: Date.parse(startedAt),
      signal: command.signal,
      answer: card && fromStoredCard(card),
      fault: fault && new ChatelaineError({ ...fault, code: 'internal' }),
      keepAnswer: async (shown) => {
        // An operation may have started in this journal and given up, so its kind and locks are reset.
        const ended: Partial<JournalEntry> = {
          kind: requestKind,
          phase: 'ended',
          locks: [],
          state: { ...state, answer: toStoredCard(shown) },
        };
        // Threat: anyone who can read Leases could enter a value through a one-time link in the answer. So such an
        // answer isn't saved. If this pod dies now, the command runs again and creates another link.
        const maySave = shown.links === undefined;
        // A command that succeeded in spite of a stall isn't run again. Any other answer may be due to the abort.
        if (maySave && shown.state === 'success' && isReclaimable()) journal.updateForReclaim(ended);
        command.signal.throwIfAborted();
        if (maySave && this.isOpen(journal)) await journal.save(ended, call);
      },
      close: async () => {
        if (isReclaimable()) journal.updateForReclaim(closedRequest);
        if (!this.isOpen(journal)) return;
        this.unanswered.delete(journal.id);
        await journal.save(closedRequest, call);
        journal.stopRenewing();
      },
      reclaim: async () => {
        const next = isReclaimable() ? await this.#reclaim(journal, call) : undefined;
        return next === undefined || next.entry.phase === 'closed' ? undefined : this.hold(next, call);
      },
    };
  }
}
