/**
 * Tells an interruption, which must end the work, from a failure that the work may handle.
 *
 * A `catch` that swallowed an interruption would let an operation continue after another bot pod took it over,
 * or report a frozen change as a harmless warning.
 */

import { type ChatelaineError, isKnownError } from '../errors.ts';
import type { Call } from './call.ts';

/** Whether the work must end: its call was aborted, its lease was lost, changes are frozen or on hold, or the pod is stopping. */
export function isInterruption(error: unknown, { signal }: Pick<Call, 'signal'>): boolean {
  return signal.aborted || isKnownError(error, 'lease-lost', 'frozen', 'data-lost', 'stopping');
}

/**
 * Whether a `catch` may handle the error and continue: it is a known error, and not an interruption. An unknown
 * error is a bug in the bot, so it is rethrown too.
 */
export function isRecoverable(error: unknown, call: Pick<Call, 'signal'>): error is ChatelaineError {
  return isKnownError(error) && !isInterruption(error, call);
}

interface Attempt<Result> {
  /** Runs the work. A recoverable error goes to `handle`, whose result replaces the work's. Any other is rethrown. */
  recover<const Fallback>(handle: (error: ChatelaineError) => Fallback): Promise<Result | Awaited<Fallback>>;
}

/** A `try` and `catch` that can't swallow an interruption or a bug. */
export function attempt<const Result>(
  call: Pick<Call, 'signal'>,
  work: () => Result | Promise<Result>,
): Attempt<Result> {
  return {
    async recover<Fallback>(
      handle: (error: ChatelaineError) => Fallback,
    ): Promise<Result | Awaited<Fallback>> {
      try {
        return await work();
      } catch (error) {
        if (!isRecoverable(error, call)) throw error;
        return await handle(error);
      }
    },
  };
}

/** Returns a handler for a promise's `catch` that gives `fallback` if the error is recoverable, and rethrows any other. */
export function fallBackTo<const T>(fallback: T, call: Pick<Call, 'signal'>): (error: unknown) => T {
  return (error) => {
    if (!isRecoverable(error, call)) throw error;
    return fallback;
  };
}

/**
 * Like `isRecoverable`, but also true if changes are frozen. Use it in a step that catches the error to record why
 * its change was not made. Catching the error can't bypass the freeze: the engine checks for a freeze again before
 * the next step and before every write, and ends the operation then.
 */
export function isRecoverableOrFrozen(error: unknown, call: Pick<Call, 'signal'>): error is ChatelaineError {
  return isKnownError(error) && !isHandover(error) && !call.signal.aborted;
}

/** Whether this pod has to leave the operation to another pod, because it lost the lease or is stopping. */
export function isHandover(error: unknown): boolean {
  return isKnownError(error, 'lease-lost', 'stopping');
}

/**
 * Whether a signal was aborted because time ran out. Callers report a timeout as an ordinary outcome, but must
 * rethrow any other abort reason (the pod is stopping, a lease was lost).
 */
export function isTimeout({ reason }: AbortSignal): boolean {
  return !isKnownError(reason) || reason.code === 'deadline-passed';
}
