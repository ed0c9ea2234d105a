/** Limits how long a call to another system may take. */

import type { Backoff } from './backoff.ts';
import { backoff } from './backoff.ts';
import type { ErrorCode } from './errors.ts';
import { ChatelaineError, isKnownError, isTransient } from './errors.ts';
import { say, suggest } from './message.ts';
import type { Actor } from './names.ts';

/** Time, passed in so that tests can control it. */
export interface Clock {
  /** Milliseconds since 1970, for display and storage. This clock can jump. */
  now(): number;
  /** Milliseconds on a clock that never jumps, for durations and leases. */
  monotonic(): number;
  /** Resolves after this many milliseconds, or rejects with the signal's reason. */
  sleep(milliseconds: number, signal?: AbortSignal): Promise<void>;
}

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

/**
 * Returns a signal that aborts with the given one, or with deadline-passed after this many milliseconds.
 * `clear` stops the timer.
 */
export function withDeadline(
  signal: AbortSignal,
  milliseconds: number,
  doing: string,
): { readonly signal: AbortSignal; readonly clear: () => void } {
  const controller = new AbortController();
  const timer = setTimeout(() => {
    controller.abort(
      new ChatelaineError({
        code: 'deadline-passed',
        doing,
        wrong: `it took longer than ${Math.round(milliseconds / 1000)} s`,
        state: 'What was done until then stays as it is.',
        next: say`Look at ${suggest('/secret status')} for where things are now.`,
        outcomeUnknown: true,
      }),
    );
  }, milliseconds);
  timer.unref();
  return { signal: AbortSignal.any([signal, controller.signal]), clear: () => clearTimeout(timer) };
}

/** Runs work with its own deadline: its call is aborted with deadline-passed after this many milliseconds. */
export async function within<T>(
  call: Call,
  milliseconds: number,
  doing: string,
  work: (call: Call) => Promise<T>,
): Promise<T> {
  const deadline = withDeadline(call.signal, milliseconds, doing);
  try {
    return await work({ ...call, signal: deadline.signal });
  } finally {
    deadline.clear();
  }
}

/** Passed along with every call to another system. */
export interface Call {
  /** Aborts the call. Already includes its deadline and the shutdown of the process. */
  readonly signal: AbortSignal;
  /** Sent along with the actor: to Vault as headers, to Kubernetes in the user agent, and to the log as fields. */
  readonly requestId: string;
  readonly actor?: Actor;
}

const retryBackoff: Backoff = { initialMs: 500, maxMs: 5_000 };

/** The cap on a pause that a server asks for, because it may recover sooner than it says. */
const maxRetryAfterMs = 60_000;

/** Waits for all tasks, even after one fails, so that the progress shown is accurate. Then throws the first error. */
export async function settleAll(tasks: readonly Promise<void>[]): Promise<void> {
  const failed = (await Promise.allSettled(tasks)).find(({ status }) => status === 'rejected');
  if (failed?.status === 'rejected') throw failed.reason as Error;
}

export interface RetryOptions {
  /** For work that must not be done twice. It isn't retried if its response was lost. */
  readonly onlyOnce?: boolean;
  /** By default retries continue until the call ends. */
  readonly timeoutMs?: number;
  /** Additional error codes to retry. */
  readonly also?: readonly ErrorCode[];
}

/** Retries work that fails with a transient error. Throws any other error at once, and the last error on timeout. */
export async function retryWhileUnavailable<T>(
  clock: Clock,
  call: Call,
  work: () => Promise<T>,
  options: RetryOptions = {},
): Promise<T> {
  const end = clock.monotonic() + (options.timeoutMs ?? Number.POSITIVE_INFINITY);
  for (let retry = 0; ; retry += 1) {
    try {
      return await work();
    } catch (error) {
      const left = end - clock.monotonic();
      if (!mayRepeat(error, options) || call.signal.aborted || left <= 0) throw error;
      const askedToWaitMs = Math.min((error.retryAt ?? 0) - clock.now(), maxRetryAfterMs);
      const pauseMs = Math.max(backoff(retryBackoff, retry), askedToWaitMs);
      await clock.sleep(Math.min(pauseMs, left), call.signal).catch(() => {
        throw error;
      });
    }
  }
}

function mayRepeat(error: unknown, { onlyOnce = false, also = [] }: RetryOptions): error is ChatelaineError {
  if (also.length > 0 && isKnownError(error, ...also)) return true;
  return isTransient(error) && !(onlyOnce && error.code === 'vault-no-answer');
}

/** A sealed Vault leader hands over within two seconds. A lost leader is noticed after five to ten. */
const electionTimeoutMs = 15_000;

/**
 * Retries a Vault request for a few seconds, because Vault may be electing a leader. A write isn't retried if its
 * response was lost. Throws any other error at once, and the last error on timeout.
 */
export function retryDuringElection<T>(
  { clock, call }: { readonly clock: Clock; readonly call: Call },
  kind: 'read' | 'write',
  ask: () => Promise<T>,
  timeoutMs: number = electionTimeoutMs,
): Promise<T> {
  return retryWhileUnavailable(clock, call, ask, {
    onlyOnce: kind === 'write',
    timeoutMs,
  });
}

/** Returns the work's result, or undefined on timeout. Throws the work's error, and leaves no timer running. */
export async function waitAtMost<T>(
  clock: Clock,
  milliseconds: number,
  work: Promise<T>,
): Promise<T | undefined> {
  const over = new AbortController();
  const late = clock.sleep(milliseconds, over.signal).then(
    () => undefined,
    () => undefined,
  );
  try {
    return await Promise.race([work, late]);
  } finally {
    over.abort(new Error('over'));
  }
}

/** Waits for work that other callers share. The signal ends only this wait, with its reason. The work continues. */
export async function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  signal.throwIfAborted();
  const { promise, reject } = Promise.withResolvers<never>();
  const stop = (): void => reject(signal.reason as Error);
  signal.addEventListener('abort', stop, { once: true });
  try {
    return await Promise.race([work, promise]);
  } finally {
    signal.removeEventListener('abort', stop);
  }
}
