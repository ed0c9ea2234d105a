/** Holds back an all-clear and all unattended work until Vault is known to have the same data as before. */

import { type Call, within } from '../../../core/async/call.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { waitUntil } from '../../../core/async/poll.ts';
import { waitAtMost } from '../../../core/async/promises.ts';
import type { Clock } from '../../../core/clock.ts';
import type { DataObserver } from '../../../workflows/lost-data/observe.ts';
import { type DataObservation, type DataState, findOpenLoss } from '../../../workflows/lost-data/record.ts';
import type { Monitor } from '../monitor.ts';
import type { Observation } from '../seal/incidents.ts';

export const dataCheckTimeoutMs = 20_000;

/** How long a check may delay the next poll of the nodes. */
const maxPollDelayMs = 1_000;

export class DataWatch {
  readonly monitor: Monitor<DataState, DataObservation>;
  readonly #observer: DataObserver;
  readonly #clock: Clock;

  constructor(monitor: Monitor<DataState, DataObservation>, observer: DataObserver, clock: Clock) {
    this.monitor = monitor;
    this.#observer = observer;
    this.#clock = clock;
  }

  get isLost(): boolean {
    return findOpenLoss(this.monitor.store.state) !== undefined;
  }

  get isIntact(): boolean {
    return !this.isLost && !this.#observer.isInDoubt;
  }

  /** Asks Vault now, instead of relying on the last probe. */
  async verify(call: Call): Promise<boolean> {
    this.#observer.requestComparison();
    await waitUntil(
      { clock: this.#clock, call },
      { intervalMs: 1_000, timeoutMs: dataCheckTimeoutMs },
      async () => {
        await this.#check(call);
        return this.isLost || this.isIntact;
      },
    );
    return this.isIntact;
  }

  /** Withholds a poll's evidence that Vault works until its data has been compared. */
  async review(poll: Observation, call: Call): Promise<Observation> {
    this.#observer.noteNodes(poll);
    const isUndecided = (): boolean => poll.evidence === 'working' && !this.isLost && !this.isIntact;
    if (isUndecided()) await waitAtMost(this.#clock, maxPollDelayMs, this.#check(call));
    return isUndecided() ? { ...poll, evidence: 'unknown' } : poll;
  }

  async #check(call: Call): Promise<void> {
    if (!this.monitor.isRunning()) return;
    await within(call, dataCheckTimeoutMs, 'comparing Vault’s data', (limited) =>
      this.monitor.check(limited),
    ).catch(fallBackTo(undefined, call));
  }
}
