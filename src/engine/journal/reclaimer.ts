/** Lets a bot pod keep its own work when a stall of the API server has made it give up the journal. */

import type { Call } from '../../core/async/call.ts';
import type { Log } from '../../core/log.ts';
import { journalName } from './entry.ts';
import type { Journal } from './journal.ts';

export class Reclaimer {
  readonly #log: Log;
  readonly #leaseNames = new Set<string>();

  constructor(log: Log) {
    this.#log = log;
  }

  /** This pod's resumer must leave such a journal alone. */
  isReclaiming(leaseName: string): boolean {
    return this.#leaseNames.has(leaseName);
  }

  /** Returns undefined if the journal didn't expire, if another pod has it now, or at shutdown. */
  async reclaim(lost: Journal, call: Call): Promise<Journal | undefined> {
    if (lost.reclaimableEntry === undefined || call.signal.aborted) return undefined;
    const name = journalName(lost.id);
    this.#leaseNames.add(name);
    try {
      const journal = await lost.reclaim(call);
      const fields = { requestId: call.requestId, operation: lost.id, kind: lost.entry.kind };
      if (journal !== undefined) this.#log.info(fields, 'operation resumed after a stall');
      return journal;
    } catch (error) {
      if (call.signal.aborted) return undefined;
      throw error;
    } finally {
      this.#leaseNames.delete(name);
    }
  }

  /**
   * Runs `work`, and runs it again with the reclaimed journal whenever a stall aborts it. Otherwise, `onFailure` gets
   * the last journal before the error is thrown.
   */
  async throughStalls<Result>(
    first: Journal,
    call: Call,
    work: (journal: Journal) => Promise<Result>,
    onFailure?: (journal: Journal) => Promise<void>,
  ): Promise<Result> {
    for (let journal = first; ;) {
      try {
        return await work(journal);
      } catch (error) {
        const next = await this.reclaim(journal, call);
        if (next === undefined) {
          await onFailure?.(journal);
          throw error;
        }
        journal = next;
      }
    }
  }
}
