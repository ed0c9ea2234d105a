/** Paces the wait for Flux or Argo CD, and decides when a delay is worth reporting. */

import type { Clock } from '../../core/clock.ts';
import { type CommitToApply, overdueDelay, overdueMs } from '../../core/ports/deployer.ts';

/** `pending` needs only time, and `blocked` needs a person. `unanswered` means that a controller hasn't handled a request. */
export interface Delay {
  readonly state: 'pending' | 'blocked' | 'unanswered' | 'unconfirmed';
  readonly what: string;
}

interface Timing {
  readonly clock: Clock;
  readonly failureGraceMs: number;
  readonly pollMs: number;
}

/** A delay that may be temporary is reported only after this multiple of `failureGraceMs`. */
const slowFactor = 8;

/** After this multiple of `failureGraceMs`, a queue is unlikely to explain an unanswered request. */
const stoppedFactor = 40;

/** The pause between checks grows to this multiple of `pollMs`, because a person may take days to act. */
const maxPollFactor = 30;

export class ApplyDelays {
  readonly #timing: Timing;
  readonly #onDelay: CommitToApply['onDelay'];
  #current: { readonly state: Delay['state']; readonly since: number } | undefined;
  #reported: string | undefined;
  /** When the wait began, or last needed a person. The time that a person takes doesn't make the deployer overdue. */
  #waitingSince: number;

  constructor(timing: Timing, onDelay: CommitToApply['onDelay']) {
    this.#timing = timing;
    this.#onDelay = onDelay;
    this.#waitingSince = timing.clock.monotonic();
  }

  readonly intervalMs = (pauses: number): number =>
    this.#timing.pollMs * Math.min(1 + Math.floor(pauses / 20), maxPollFactor);

  /** Returns whether the delay has outlasted its grace period. If so, reports it once, unless it is `unconfirmed`. */
  async note({ state, what }: Delay): Promise<boolean> {
    const { clock, failureGraceMs } = this.#timing;
    if (this.#current?.state !== state) this.#current = { state, since: clock.monotonic() };
    const lastedMs = clock.monotonic() - this.#current.since;
    const isOverdue = state === 'pending' && clock.monotonic() - this.#waitingSince >= overdueMs;
    if (!isOverdue && lastedMs < this.#graceMs(state)) return false;
    const needsPerson =
      state === 'blocked' || (state === 'unanswered' && lastedMs >= failureGraceMs * stoppedFactor);
    if (needsPerson) this.#waitingSince = clock.monotonic();
    if (state !== 'unconfirmed') await this.#report(what, needsPerson, isOverdue);
    return true;
  }

  async #report(what: string, needsPerson: boolean, isOverdue: boolean): Promise<void> {
    const report = `${needsPerson} ${isOverdue} ${what}`;
    if (report !== this.#reported)
      await this.#onDelay?.(isOverdue ? overdueDelay(what) : { what, needsPerson });
    this.#reported = report;
  }

  #graceMs(state: Delay['state']): number {
    // Once a delay has been reported, the user is looking at an outdated report, which should be replaced sooner.
    const isUrgent = state === 'blocked' || (state === 'pending' && this.#reported !== undefined);
    return this.#timing.failureGraceMs * (isUrgent ? 1 : slowFactor);
  }
}
