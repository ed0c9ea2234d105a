/** The source of time, which is injected so that tests can control it. */

export interface Clock {
  /** Milliseconds since 1970, for display and storage. This clock can jump. */
  now(): number;
  /** Milliseconds on a clock that never jumps, for durations and leases. */
  monotonic(): number;
  /** Resolves after this many milliseconds, or rejects with the signal's reason. */
  sleep(milliseconds: number, signal?: AbortSignal): Promise<void>;
  /** Times the deadlines of an operation's steps. Default: `startSystemTimer`. */
  readonly startTimer?: StartTimer | undefined;
}

/** Calls `expire` after this many milliseconds, without keeping the process alive. Returns a function that cancels it. */
export type StartTimer = (milliseconds: number, expire: () => void) => () => void;

export function startSystemTimer(milliseconds: number, expire: () => void): () => void {
  const timer = setTimeout(expire, milliseconds).unref();
  return () => clearTimeout(timer);
}

/** The abort reason for a wait that is no longer needed. It is shared, because a new one would capture a stack trace. */
export const finishedReason: DOMException = new DOMException('it is over', 'AbortError');

/** The machine's clock. */
export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  sleep(milliseconds, signal) {
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) {
        reject(signal.reason as Error);
        return;
      }
      const stop = (): void => {
        clearTimeout(timer);
        reject(signal?.reason as Error);
      };
      const timer = setTimeout(() => {
        signal?.removeEventListener('abort', stop);
        resolve();
      }, milliseconds);
      signal?.addEventListener('abort', stop, { once: true });
    });
  },
};
