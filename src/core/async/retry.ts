/** Retries a call while another system is temporarily unavailable. */

import type { Clock } from '../clock.ts';
import { ChatelaineError, type ErrorCode, isKnownError, isTransient } from '../errors.ts';
import { type Backoff, backoff } from './backoff.ts';
import type { Call } from './call.ts';

const retryBackoff: Backoff = { initialMs: 500, maxMs: 5_000 };

/** The cap on a pause that a server asks for, because it may recover sooner than it says. */
const maxRetryAfterMs = 60_000;

export interface RetryOptions {
  /** Set for work that must not be done twice. Such work isn't retried if its response was lost. */
  readonly onlyOnce?: boolean;
  /** By default retries continue until the call ends. */
  readonly timeoutMs?: number;
  /** Additional error codes to retry. */
  readonly also?: readonly ErrorCode[];
  /** The only error code to retry. */
  readonly only?: ErrorCode;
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

function mayRepeat(
  error: unknown,
  { onlyOnce = false, also = [], only }: RetryOptions,
): error is ChatelaineError {
  if (only !== undefined) return isKnownError(error, only);
  if (also.length > 0 && isKnownError(error, ...also)) return true;
  return isTransient(error) && !(onlyOnce && error.code === 'vault-no-answer');
}

/**
 * How long to wait for Vault to elect a new leader. If the leader is sealed, another node takes over within two
 * seconds. If the leader disappears, the other nodes notice after five to ten seconds.
 */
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
