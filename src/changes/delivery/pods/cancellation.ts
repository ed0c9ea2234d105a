/** Notices that an undo has asked a delivery to stop waiting for its pods. */

import { fallBackTo } from '../../../core/async/interruption.ts';
import type { StepContext } from '../../../engine/operation.ts';

type Context = Pick<StepContext<unknown>, 'isCancelled' | 'clock' | 'call'>;

const intervalMs = 1_000;

/** All the workloads of a delivery share one, so their number doesn't add requests. */
export class WaitCancellation {
  readonly #context: Context;
  readonly #subject: string | undefined;
  #nextCheckAt: number;
  #wasSeen = false;

  /** A wait without a `subject` can't be cancelled. */
  constructor(context: Context, subject: string | undefined) {
    this.#context = context;
    this.#subject = subject;
    this.#nextCheckAt = context.clock.monotonic() + intervalMs;
  }

  get wasSeen(): boolean {
    return this.#wasSeen;
  }

  /** Returns whether someone has cancelled the wait. A failed read doesn't count as a cancellation. */
  async isRequested(): Promise<boolean> {
    const { clock, call } = this.#context;
    if (this.#wasSeen || this.#subject === undefined || clock.monotonic() < this.#nextCheckAt)
      return this.#wasSeen;
    this.#nextCheckAt = clock.monotonic() + intervalMs;
    if (await this.#context.isCancelled(this.#subject).catch(fallBackTo(false, call))) this.#wasSeen = true;
    return this.#wasSeen;
  }
}
