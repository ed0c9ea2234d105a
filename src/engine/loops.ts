/** Runs the bot's background loops. */

import { type Backoff, backoff } from '../core/async/backoff.ts';
import { type Call, within } from '../core/async/call.ts';
import type { Clock } from '../core/clock.ts';
import { describeUnknown, isKnownError } from '../core/errors.ts';
import type { Log } from '../core/log.ts';
import { describeDuration } from '../core/time.ts';

/** A background task that runs until its signal aborts. */
export interface Loop {
  /** Shown to users, for example "seal monitoring". */
  readonly name: string;
  run(signal: AbortSignal): Promise<void>;
}

export interface LeaderTask {
  /** Shown to users, for example "sending rotation reminders". */
  readonly name: string;
  readonly everyMs: number;
  /** If set, `everyMs` counts from the start of a run, instead of from its end. */
  readonly isFixedRate?: boolean;
  /** The timeout of each run. Undefined if each of its requests has its own. */
  readonly timeoutMs: number | undefined;
  readonly isLeader: () => boolean;
  readonly work: (call: Call) => Promise<void>;
  /** Called while this pod isn't the leader, to drop state that the new leader makes outdated. */
  readonly forget?: () => void;
}

/** Runs a task periodically while this pod is the leader. A failed run is retried at the next interval. */
export function everyWhileLeading(
  { clock, log }: { readonly clock: Clock; readonly log: Log },
  { name, everyMs, isFixedRate, timeoutMs, isLeader, work, forget }: LeaderTask,
): Loop {
  let isFailing = false;
  async function runOnce(signal: AbortSignal): Promise<void> {
    try {
      const call = { signal, requestId: 'leader' };
      await (timeoutMs === undefined ? work(call) : within(call, timeoutMs, name, work));
      isFailing = false;
    } catch (error) {
      if (signal.aborted) return;
      if (!isKnownError(error)) throw error;
      if (!isFailing)
        log.warn({ name, code: error.code, reason: error.problem }, 'a task of the leader failed');
      isFailing = true;
    }
  }
  return {
    name,
    async run(signal) {
      while (!signal.aborted) {
        const began = clock.monotonic();
        if (isLeader()) await runOnce(signal);
        else forget?.();
        const leftMs = isFixedRate ? everyMs - (clock.monotonic() - began) : everyMs;
        await clock.sleep(Math.max(leftMs, everyMs / 10), signal).catch(() => undefined);
      }
    },
  };
}

export interface Supervised {
  /** Describes the loops that have stopped, with the reasons. */
  problems(): readonly string[];
  /** Stops all loops, and resolves once they have stopped. Never throws. */
  close(): Promise<void>;
}

const restartBackoff: Backoff = { initialMs: 1_000, maxMs: 60_000 };

/** The backoff is reset after a loop has run for this long. */
const stableAfterMs = 60_000;

/** Runs loops, and restarts with backoff any loop that ends or throws. */
export function supervise(
  loops: readonly Loop[],
  { clock, log }: { readonly clock: Clock; readonly log: Log },
): Supervised {
  const stop = new AbortController();
  const stopped = new Map<string, string>();

  async function keepRunning(loop: Loop): Promise<void> {
    const { name } = loop;
    let retry = 0;
    for (let attempt = 1; !stop.signal.aborted; attempt += 1) {
      const began = clock.monotonic();
      stopped.delete(name);
      const why = await loop.run(stop.signal).then(() => 'it ended', describeUnknown);
      if (stop.signal.aborted) return;
      if (clock.monotonic() - began > stableAfterMs) retry = 0;
      const pause = backoff(restartBackoff, retry);
      stopped.set(name, `${name} stopped (${why}), and will restart within ${describeDuration(pause)}`);
      log.error({ name, reason: why, attempt, ms: pause }, 'a loop stopped');
      await clock.sleep(pause, stop.signal).catch(() => undefined);
      retry += 1;
    }
  }

  const running = loops.map(keepRunning);
  return {
    problems: () => [...stopped.values()],
    async close() {
      stop.abort(new Error('stopping'));
      await Promise.allSettled(running);
    },
  };
}
