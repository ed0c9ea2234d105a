/** Spreads the start of commands over turns of the event loop. */

/** Resolves when the caller may start its work. */
export type WaitForTurn = () => Promise<void>;

/** A burst of requests has ended if none arrives for this long. */
const quietMs = 2;

/**
 * The maximum number of pauses before the queue is next empty. Without it, constant traffic could keep work from ever
 * starting.
 */
const maxPauses = 25;

/**
 * Starts one piece of work per turn of the event loop, and pauses during a burst, so that the work of earlier requests
 * doesn't hold up acknowledgements. A single request is never paused.
 */
export function createTurnQueue(): WaitForTurn {
  const waiting: (() => void)[] = [];
  let isBurst = false;
  let pauses = 0;

  function next(): void {
    if (isBurst && pauses < maxPauses) {
      isBurst = false;
      pauses += 1;
      // Timers run before I/O, so requests that arrived during the pause are only seen after `setImmediate`.
      setTimeout(() => setImmediate(next), quietMs);
      return;
    }
    waiting.shift()?.();
    if (waiting.length > 0) setImmediate(next);
    else pauses = 0;
  }

  return () =>
    new Promise((resolve) => {
      waiting.push(resolve);
      isBurst = waiting.length > 1;
      if (!isBurst) setImmediate(next);
    });
}
