/**
 * Tells an interruption, which must end the work, from a failure that the work may handle.
 *
 * A `catch` that swallowed an interruption would let an operation continue after another bot pod took it over,
 * or report a frozen change as a harmless warning.
 */
import type { Call } from './call.ts';
import type { ChatelaineError } from './errors.ts';
import { isKnownError } from './errors.ts';

/** Whether the work must end: its call was aborted, its lease was lost, changes are frozen, or the pod is stopping. */
export function isInterruption(error: unknown, { signal }: Pick<Call, 'signal'>): boolean {
  return signal.aborted || isKnownError(error, 'lease-lost', 'frozen', 'stopping');
}

/**
 * Whether a `catch` may handle the error and continue: it is a known error, and not an interruption. An unknown
 * error is a bug in the bot, so it is rethrown too.
 */
export function isRecoverable(error: unknown, call: Pick<Call, 'signal'>): error is ChatelaineError {
  return isKnownError(error) && !isInterruption(error, call);
}

/**
 * Like `isRecoverable`, but also true for a freeze. It is for a step that records why it could not make a change.
 * The freeze still ends the operation, because the gate is checked before the next step and the next change.
 */
export function isRecoverableOrFrozen(error: unknown, call: Pick<Call, 'signal'>): error is ChatelaineError {
  return isKnownError(error) && !isHandover(error) && !call.signal.aborted;
}

/** Whether this pod has to leave the operation to another pod, because it lost the lease or is stopping. */
export function isHandover(error: unknown): boolean {
  return isKnownError(error, 'lease-lost', 'stopping');
}

/**
 * Whether an aborted signal ran out of time, which is an outcome to report. The bot's other abort reasons (the
 * pod is stopping, a lease was lost) must be thrown.
 */
export function isTimeout({ reason }: AbortSignal): boolean {
  return !isKnownError(reason) || reason.code === 'deadline-passed';
}
