/** Simulates the rate limits of the Slack Web API. */

/** Allows `burst` calls at once, then `perMinute`. Real limits: docs.slack.dev/apis/web-api/rate-limits. */
interface Limit {
  readonly perMinute: number;
  readonly burst: number;
  /** The name of an argument. Each of its values has a separate limit. */
  readonly per?: string;
}

const tier = (perMinute: number): Limit => ({ perMinute, burst: perMinute });

const defaultLimit = tier(50);

/** Keeps a token bucket per method, or per method and channel. Times are milliseconds on a monotonic clock. */
export class RateLimiter {
  readonly #buckets = new Map<string, Bucket>();
  readonly #now: () => number;

  /** A `scale` below 1 shortens the rate limit windows, for tests. */
  constructor(scale: number) {
    this.#now = () => performance.now() / scale;
  }

  /** Returns 0 if the call is allowed, and otherwise the Retry-After value in seconds. */
  take(method: string, args: Readonly<Record<string, unknown>>): number {
    const limit = limits[method] ?? defaultLimit;
    const key = limit.per === undefined ? method : `${method} ${String(args[limit.per])}`;
    const now = this.#now();
    const bucket = this.#buckets.get(key) ?? { tokens: limit.burst, at: now };
    const tokens = Math.min(limit.burst, bucket.tokens + ((now - bucket.at) / 60_000) * limit.perMinute);
    const passes = tokens >= 1;
    this.#buckets.set(key, { tokens: passes ? tokens - 1 : tokens, at: now });
    return passes ? 0 : Math.max(1, Math.ceil(((1 - tokens) * 60) / limit.perMinute));
  }
}

interface Bucket {
  tokens: number;
  at: number;
}

const limits: Readonly<Record<string, Limit>> = {
  // "About one a second per channel", with short bursts allowed.
  'chat.postMessage': { perMinute: 60, burst: 4, per: 'channel' },
  'chat.postEphemeral': tier(100),
  'views.open': tier(100),
  'views.push': tier(100),
  'views.update': tier(100),
  'views.publish': tier(100),
  'users.info': tier(100),
  'users.list': tier(20),
  'usergroups.list': tier(20),
  'usergroups.users.list': tier(20),
  'conversations.list': tier(20),
  'auth.test': tier(600),
  'apps.connections.open': tier(20),
};
