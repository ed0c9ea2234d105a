/** The timer behind the deadlines, which tests replace with a simulated one. */

/** Calls `expire` after this many milliseconds, without keeping the process alive. Returns a function that cancels it. */
export type StartTimer = (milliseconds: number, expire: () => void) => () => void;

let replacement: StartTimer | undefined;

export function startTimer(milliseconds: number, expire: () => void): () => void {
  if (replacement !== undefined) return replacement(milliseconds, expire);
  const timer = setTimeout(expire, milliseconds).unref();
  return () => clearTimeout(timer);
}

/** Like `AbortSignal.timeout`, and with the same reason, but timed by `startTimer`. */
export function timeoutSignal(milliseconds: number): AbortSignal {
  const controller = new AbortController();
  startTimer(milliseconds, () =>
    controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')),
  );
  return controller.signal;
}

/** Only for tests. Replaces the timer for the whole process. Undefined restores real time. */
export function replaceTimer(timer: StartTimer | undefined): void {
  replacement = timer;
}
