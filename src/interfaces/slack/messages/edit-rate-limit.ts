/** Limits how often the bot edits its Slack messages. */

import { type Backoff, backoff } from '../../../core/async/backoff.ts';

/** The rate limit for edits, shared by all cards. It adapts to Slack's refusals. */
export interface EditRateLimit {
  /**
   * Milliseconds until an edit may be sent. An urgent edit may use the capacity that is reserved for results.
   */
  msUntilFree(isUrgent: boolean): number;
  /** How many edits may be in flight. After a failure only one is, to find out whether Slack is back. */
  maxConcurrent(): number;
  take(): void;
  /** Slack answered 429: all edits wait for that time, and the rate goes down. */
  rateLimited(retryAfterMs: number): void;
  /** Slack didn't answer: all edits wait, longer each time. */
  unanswered(): void;
  /** Slack accepted an edit: the rate recovers. */
  accepted(): void;
}

const minPerMinute = 6;

/** `maxMs` is the longest that an edit is delayed once Slack is reachable again. */
const unansweredBackoff: Backoff = { initialMs: 500, maxMs: 10_000 };

/**
 * Creates a token bucket. It allows a burst of a quarter of `perMinute`, and half of that burst is reserved for edits
 * that show a result. At 40 edits a minute, even a minute that starts with a full burst stays within the
 * Slack limit of 50.
 */
export function createEditRateLimit(perMinute: number, now: () => number): EditRateLimit {
  const capacity = Math.max(2, Math.floor(perMinute / 4));
  const reserved = Math.floor(capacity / 2);
  let rate = perMinute;
  let tokens = capacity;
  let refilledAt = now();
  let pausedUntil = 0;
  let failures = 0;

  function refill(): void {
    const at = now();
    tokens = Math.min(capacity, tokens + ((at - refilledAt) * rate) / 60_000);
    refilledAt = at;
  }

  return {
    msUntilFree(isUrgent) {
      refill();
      const missing = (isUrgent ? 1 : 1 + reserved) - tokens;
      // Add a millisecond, so that rounding can't make the wait end just before the token is available, again and
      // again.
      const forToken = missing <= 0 ? 0 : Math.ceil((missing * 60_000) / rate) + 1;
      return Math.max(forToken, Math.ceil(pausedUntil - now()), 0);
    },
    maxConcurrent: () => (failures > 0 ? 1 : 4),
    take() {
      refill();
      tokens -= 1;
    },
    rateLimited(retryAfterMs) {
      pausedUntil = Math.max(pausedUntil, now() + retryAfterMs);
      rate = Math.max(minPerMinute, rate * 0.75);
      refill();
      tokens = Math.min(tokens, 1);
    },
    unanswered() {
      pausedUntil = Math.max(pausedUntil, now() + backoff(unansweredBackoff, failures));
      failures += 1;
    },
    accepted() {
      failures = 0;
      rate = Math.min(perMinute, rate + perMinute / 40);
    },
  };
}
