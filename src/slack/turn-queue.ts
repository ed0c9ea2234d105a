/** Spreads the start of commands over turns of the event loop. */

/** Resolves when the caller may start its work. */
export type WaitForTurn = () => Promise<void>;

/**
 * Starts one piece of work per turn of the event loop, so that the work of earlier requests doesn't hold up
 * acknowledgements.
 */
export function createTurnQueue(): WaitForTurn {
  const waiting: (() => void)[] = [];

  function next(): void {
    waiting.shift()?.();
    if (waiting.length > 0) setImmediate(next);
  }

  return () =>
    new Promise((resolve) => {
      waiting.push(resolve);
      if (waiting.length === 1) setImmediate(next);
    });
}
