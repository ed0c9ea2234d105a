/** Polls a real server until a condition holds. */

import { setTimeout as wait } from 'node:timers/promises';

export interface Wait {
  /** Describes the condition for the error message: "kube-apiserver to be ready". */
  readonly what: string;
  readonly deadlineMs?: number;
  /** The polling interval. By default it grows, because each poll takes CPU time from the server. */
  readonly pollMs?: number;
  /** Throws when waiting has become pointless, for example because the server ended. */
  readonly check?: () => void;
}

/** Multiplies every deadline, so that a busy machine doesn't fail a test. */
const patience = 4;

/**
 * Calls `ask` until it returns something other than undefined or false, and returns that result. An error from `ask`
 * counts as "not yet"; the timeout message includes the last error.
 */
export async function until<T>(ask: () => Promise<T | undefined | false>, waiting: Wait): Promise<T> {
  const { what, pollMs, check } = waiting;
  const deadlineMs = (waiting.deadlineMs ?? 30_000) * patience;
  const began = performance.now();
  const deadline = began + deadlineMs;
  let last: unknown = 'it answered no';
  for (;;) {
    check?.();
    try {
      const answer = await ask();
      if (answer !== undefined && answer !== false) return answer;
      last = 'it answered no';
    } catch (error) {
      last = error;
    }
    if (performance.now() > deadline) {
      throw new Error(
        `waiting for ${what}: not within ${deadlineMs / 1000} s; the last time: ${String(last)}`,
      );
    }
    await wait(pollMs ?? Math.min(50 + (performance.now() - began) / 10, 400));
  }
}
