/** Tracks which of the workloads that restart together have switched to the new value. */

import type { Turns } from './turns.ts';

/**
 * - starting: its new pods aren't ready yet, and haven't crashed.
 * - switched: only new pods have been serving since `at`.
 * - crashed: the latest run that crashed started `at` that time.
 */
type PeerState =
  { readonly phase: 'starting' } | { readonly phase: 'switched' | 'crashed'; readonly at: number };

/**
 * Workloads that share a value often log in to each other with it, so a client can crash until its server has
 * restarted. The bot doesn't know which is which.
 */
export class Peers {
  readonly #states = new Map<string, PeerState>();
  readonly #waitsFor: Turns['waitsFor'];

  constructor(waitsFor: Turns['waitsFor'] = () => false) {
    this.#waitsFor = waitsFor;
  }

  /** Pass no state for a workload that has given up, so that the others don't wait for it. */
  report(name: string, state: PeerState | undefined): void {
    if (state === undefined) this.#states.delete(name);
    else this.#states.set(name, state);
  }

  /** Returns when the last of the other workloads switched, or undefined if none has. */
  lastSwitch(name: string): number | undefined {
    const times = this.#others(name).flatMap(([, state]) => (state.phase === 'switched' ? state.at : []));
    return times.length === 0 ? undefined : times.reduce((latest, each) => Math.max(latest, each));
  }

  /**
   * Whether another workload may still switch. One that has crashed may, until it has been tried after the last switch.
   * If this one `hasCrashed`, those that wait for their turn behind a crash don't count, because it may never come.
   */
  isPending(name: string, hasCrashed = false): boolean {
    const crashed = this.#others(name).flatMap(([other, { phase }]) => (phase === 'crashed' ? other : []));
    const isHeldUp = (other: string): boolean =>
      hasCrashed && [name, ...crashed].some((each) => this.#waitsFor(other, each));
    return this.#others(name).some(
      ([other, state]) =>
        (state.phase === 'starting' && !isHeldUp(other)) ||
        (state.phase === 'crashed' && state.at <= (this.lastSwitch(other) ?? Number.NEGATIVE_INFINITY)),
    );
  }

  #others(name: string): readonly (readonly [string, PeerState])[] {
    return [...this.#states].filter(([other]) => other !== name);
  }
}
