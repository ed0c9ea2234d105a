import { setTimeout as wait } from 'node:timers/promises';

export interface Wait {
  /** What is waited for, for the error: "kube-apiserver to be ready". */
  readonly what: string;
  readonly deadlineMs?: number;
  /** Unless told, the pauses grow: each question takes time from the server that is waited for. */
  readonly pollMs?: number;
  /** Throws when waiting has become pointless, for example because the server ended. */
  readonly check?: () => void;
}

/** How much slower than usual a busy machine may be: that is no fault of what is waited for. */
const patience = 4;

/**
 * Asks again until `ask` answers something other than undefined or false, and answers that.
 * What `ask` throws counts as "not yet", and is named when the deadline passes.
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
