/** Remembers, from one run of an operation to the next, what a stall of the API server must not reset. */

import type { Clock } from '../../core/clock.ts';

/** A slow disk takes up to three seconds for a write. A request that takes longer than this has met a stall. */
export const stallMs = 5_000;

/** A resumed wait gets at least this long, so that kubelets can report what happened during the stall. */
const minResumedWaitMs = 20_000;

/** It is never stored, so it only survives if the same process reclaims the journal. */
export class StallMemory {
  readonly #clock: Clock;
  /** How many stalls have interrupted the current step. */
  #reclaims = 0;
  #lastEndedAt = Number.NEGATIVE_INFINITY;
  /** The total time between the runs, which doesn't count towards a deadline. */
  #idleMs = 0;
  /** When each wait of the current step started, less the idle time before it. */
  readonly #waits = new Map<string, { readonly startedAt: number; readonly run: number }>();
  readonly #times = new Map<string, Map<string, number>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isStepResumed(): boolean {
    return this.#reclaims > 0;
  }

  get msSinceStall(): number {
    return this.#clock.monotonic() - this.#lastEndedAt;
  }

  noteStallEnded(): void {
    this.#lastEndedAt = this.#clock.monotonic();
  }

  noteReclaimed(abortedAt: number): void {
    this.#reclaims += 1;
    this.#idleMs += this.#clock.monotonic() - abortedAt;
    this.noteStallEnded();
  }

  /** Starts a wait, or continues the one that had this name in an aborted run. Returns the time that it has left. */
  startWait(name: string, limitMs: number): number {
    const now = this.#clock.monotonic() - this.#idleMs;
    const earlier = this.#waits.get(name);
    const startedAt = earlier !== undefined && earlier.run < this.#reclaims ? earlier.startedAt : now;
    this.#waits.set(name, { startedAt, run: this.#reclaims });
    return Math.max(limitMs - (now - startedAt), Math.min(limitMs, minResumedWaitMs));
  }

  /** Returns a map for monotonic times, which a resumed run of the same step finds under the same name. */
  timesFor(name: string): Map<string, number> {
    const times = this.#times.get(name) ?? new Map<string, number>();
    this.#times.set(name, times);
    return times;
  }

  forgetStep(): void {
    this.#reclaims = 0;
    this.#waits.clear();
    this.#times.clear();
  }
}
