/** Corrects the local clock to match the API server's. */

import type { Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log.ts';
import { clockSkew } from '../../../core/ports/clock-skew.ts';

/**
 * A smaller difference from the API server's clock isn't corrected, because it doesn't affect anything that relies on
 * wall-clock time.
 */
const toleratedSkewMs = 5_000;

/**
 * The API server's wall clock, taken from the `Date` header of its responses. Bot pods need a common clock, because
 * each reads times that the others have stored. With its own clock, a pod whose machine is an hour off would drop
 * requests as too old, expire links early and miscount rotations.
 */
export class ServerClock implements Clock {
  readonly #machine: Clock;
  readonly #log: Log;
  #aheadMs = 0;

  constructor(machine: Clock, log: Log) {
    this.#machine = machine;
    this.#log = log;
  }

  now(): number {
    return this.#machine.now() + this.#aheadMs;
  }

  monotonic(): number {
    return this.#machine.monotonic();
  }

  sleep(milliseconds: number, signal?: AbortSignal): Promise<void> {
    return this.#machine.sleep(milliseconds, signal);
  }

  get startTimer(): Clock['startTimer'] {
    return this.#machine.startTimer;
  }

  /** Call this before sending a request, and pass the response's `Date` header to the returned function. */
  startReading(): (date: unknown) => void {
    const before = this.#machine.now();
    return (date) => {
      const server = typeof date === 'string' ? Date.parse(date) : Number.NaN;
      const sent = { before, after: this.#machine.now() };
      // Change the correction only if the corrected clock is clearly off. Readings always vary a little, because the
      // header has whole seconds and each request takes time.
      const errorMs = clockSkew({ ...sent, server: server - this.#aheadMs });
      if (Math.abs(errorMs) > toleratedSkewMs) this.#adjust(clockSkew({ ...sent, server }));
    };
  }

  #adjust(skewMs: number): void {
    const aheadMs = Math.abs(skewMs) > toleratedSkewMs ? skewMs : 0;
    this.#aheadMs = aheadMs;
    if (aheadMs === 0) this.#log.info({}, 'the clock agrees with the API server’s again');
    else this.#log.warn({ ms: aheadMs }, 'the clock differs from the API server’s, which is used instead');
  }
}
