/** Sends HTTP requests with bounded retries, for the Vault, Kubernetes and Git clients. */

import type { Dispatcher } from 'undici';
import { type Backoff, backoff } from '../../core/async/backoff.ts';
import { decisionTimeoutMs } from '../../core/async/decision.ts';
import { waitAtMost } from '../../core/async/promises.ts';
import { type Clock, finishedReason } from '../../core/clock.ts';
import {
  certificateNamesOf,
  certificateProblemOf,
  describeConnectionError,
  isRefusedConnection,
  isTlsFailure,
} from '../../core/connection-errors.ts';
import { ChatelaineError, isKnownError } from '../../core/errors.ts';
import { type Network, openPool } from './pool.ts';
import { ResponseCollector } from './response-collector.ts';
import type { TlsSettings } from './tls.ts';

/** How a request is sent and retried. */
export interface ExchangeOptions {
  readonly clock: Clock;
  /** Returns a number from 0 to 1. Adds jitter, so that several bot pods don't all retry at the same moment. */
  readonly random?: () => number;
  /** The action as a gerund, for error messages: "writing kv/media/jellyfin". */
  readonly activity: string;
  /** The timeout for all attempts together. */
  readonly timeoutMs: number;
  /** Set for a read whose answer decides something. After `timeoutMs`, it keeps waiting, and is also sent again. */
  readonly isDeciding?: boolean | undefined;
  /** Called before such a read is sent again. */
  readonly onSilence?: () => void;
  /** Whether the request is read-only or idempotent. */
  readonly isRepeatable: boolean;
  /** Whether a retry could get a different response. Default: true for server errors (5xx). */
  readonly isTransient?: (response: HttpResponse) => boolean;
  /** Creates the caller's own error for a request that got no response. */
  readonly toFault: (error: NoResponse) => ChatelaineError;
}

const maxRetries = 2;

/**
 * Sends a request and returns the response, whatever its status. A repeatable request is retried after a connection
 * or server error. Any request is retried if it was never sent or was rate limited (429).
 *
 * If no response arrives, throws the error from `toFault`. If the caller's signal aborted the request, throws the
 * signal's reason instead, unless a write may already have been applied.
 */
export async function exchange(
  options: ExchangeOptions,
  caller: AbortSignal,
  send: (signal: AbortSignal) => Promise<HttpResponse>,
): Promise<HttpResponse> {
  const { clock, activity, timeoutMs, isRepeatable, toFault } = options;
  if (caller.aborted) throw abortReason(caller, activity);
  const isExtended = options.isDeciding === true && timeoutMs < decisionTimeoutMs;
  const outcome = await withTimeout(clock, caller, isExtended ? decisionTimeoutMs : timeoutMs, (signal) =>
    (isExtended ? sendAgainIfSilent : sendWithRetries)(options, signal, send),
  );
  const mayBeDone = !isRepeatable && (!(outcome instanceof NoResponse) || outcome.isSent);
  if (caller.aborted && !mayBeDone) throw abortReason(caller, activity);
  if (outcome instanceof NoResponse) throw toFault(outcome);
  return outcome;
}

/** The server may be slow, or the connection may be dead. The first of the two requests to end decides. */
async function sendAgainIfSilent(
  options: ExchangeOptions,
  signal: AbortSignal,
  send: (signal: AbortSignal) => Promise<HttpResponse>,
): Promise<HttpResponse | NoResponse> {
  const first = sendWithRetries(options, signal, send);
  const early = await waitAtMost(options.clock, options.timeoutMs, first);
  if (early !== undefined) return early;
  options.onSilence?.();
  return Promise.race([first, sendWithRetries(options, signal, send)]);
}

async function sendWithRetries(
  options: ExchangeOptions,
  signal: AbortSignal,
  send: (signal: AbortSignal) => Promise<HttpResponse>,
): Promise<HttpResponse | NoResponse> {
  for (let retry = 0; ; retry += 1) {
    const outcome = await send(signal).catch((error: unknown) => {
      if (error instanceof NoResponse) return error;
      throw error;
    });
    const delayMs = retryDelayMs(outcome, retry, options);
    if (delayMs === undefined || retry === maxRetries || signal.aborted) return outcome;
    await options.clock.sleep(delayMs, signal).catch(() => undefined);
    if (signal.aborted) return outcome;
  }
}

const retryBackoff: Backoff = { initialMs: 100, factor: 3, jitter: [0.75, 1.25] };

/**
 * The longest Retry-After wait that this client honours itself. If the server asks for more, its response is returned
 * to the caller without a retry.
 */
const maxRetryAfterMs = 3_000;

/** Returns the milliseconds to wait before the next attempt, or undefined if the request must not be retried. */
function retryDelayMs(
  outcome: HttpResponse | NoResponse,
  retry: number,
  options: ExchangeOptions,
): number | undefined {
  const delayMs = backoff(retryBackoff, retry, options.random);
  if (outcome instanceof NoResponse || outcome.status !== 429)
    return canRetry(outcome, options) ? delayMs : undefined;
  const requested = retryAfterMs(outcome) ?? delayMs;
  return requested > maxRetryAfterMs ? undefined : requested;
}

function canRetry(
  outcome: HttpResponse | NoResponse,
  { isRepeatable, isTransient = isServerError }: ExchangeOptions,
): boolean {
  if (outcome instanceof NoResponse) return isRepeatable || !outcome.isSent;
  return isRepeatable && isTransient(outcome);
}

export function isServerError({ status }: Pick<HttpResponse, 'status'>): boolean {
  return status >= 500;
}

/** Returns the wait that the Retry-After header asks for, capped at one day. */
export function retryAfterMs(response: HttpResponse): number | undefined {
  const seconds = Number(response.header('retry-after') ?? 'none');
  return seconds >= 0 ? Math.min(seconds, 86_400) * 1000 : undefined;
}

/** Returns the signal's reason if it is a `ChatelaineError`. Any other reason is treated as a timeout. */
export function abortReason({ reason }: AbortSignal, activity: string): ChatelaineError {
  if (isKnownError(reason)) return reason;
  return new ChatelaineError({
    code: 'deadline-passed',
    activity,
    problem: 'the request timed out',
    state: 'Any changes made before the timeout remain in place.',
    next: 'Try again.',
    outcomeUnknown: true,
  });
}

/** Runs `work` with a signal that is also aborted on timeout, and when the work finishes. */
export async function withTimeout<T>(
  clock: Clock,
  signal: AbortSignal,
  milliseconds: number,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const timeout = new AbortController();
  clock.sleep(milliseconds, timeout.signal).then(
    () => timeout.abort(finishedReason),
    () => undefined,
  );
  // `AbortSignal.any` would be shorter, but its weak references keep every request in memory until the next full
  // garbage collection.
  const forward = (): void => timeout.abort(signal.reason);
  if (signal.aborted) forward();
  signal.addEventListener('abort', forward);
  try {
    return await work(timeout.signal);
  } finally {
    signal.removeEventListener('abort', forward);
    // This stops the timer. It also ends parallel requests if one of them has failed, which frees their connections.
    timeout.abort(finishedReason);
  }
}

/** A connection pool for one server. */
export class Transport {
  readonly #network: Network;
  #agent: Dispatcher;
  #isClosed = false;

  /** A string is the same as `{ ca }`. */
  constructor(
    tls: TlsSettings | string = {},
    proxy?: Network['proxy'],
    rest?: Omit<Network, 'tls' | 'proxy'>,
  ) {
    this.#network = { ...rest, tls: typeof tls === 'string' ? { ca: tls } : tls, proxy };
    this.#agent = this.#open();
  }

  #open(): Dispatcher {
    return openPool(this.#network, { connections: 8, pipelining: 1, keepAliveTimeout: 30_000 });
  }

  /** Throws NoResponse. */
  send(request: Request): Promise<HttpResponse> {
    return sendOnce(this.#agent, request).catch((error: unknown) => {
      if (error instanceof NoResponse)
        this.#network.tls?.onFailure?.(error.isTls ? 'tls' : error.isSent ? 'unanswered' : 'unreachable');
      throw error;
    });
  }

  /**
   * Makes later requests use new connections. A Kubernetes Service picks a pod when a connection opens, so a
   * keep-alive connection to a sealed Vault node would keep sending every request to that node.
   */
  reconnect(): void {
    if (this.#isClosed) return;
    const old = this.#agent;
    this.#agent = this.#open();
    old.close().catch(() => undefined);
  }

  /** Closes all connections, including those with requests in progress. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#agent.destroy();
  }
}

export interface Request {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Returns the response's body as a string, instead of parsing it as JSON. */
  readonly wantsText?: boolean;
  /** Replaces the default size limit of the response. */
  readonly maxBytes?: number;
  readonly signal: AbortSignal;
}

/**
 * `body` is undefined if the response was empty, too long or not JSON. `isJson` is true for an empty response, and
 * false in the other two cases.
 */
export interface HttpResponse {
  readonly status: number;
  readonly body: unknown;
  readonly isJson: boolean;
  /** Set if a Go server, such as Vault, or nginx answered that this port only accepts TLS. */
  readonly needsTls?: true;
  header(name: string): string | undefined;
}

/**
 * Sends one request, without retries, and limits the response size. It ignores proxy environment variables. It
 * doesn't follow redirects, which would send the token (and, for Vault, the secret value) to any host that the
 * response names. Throws NoResponse.
 */
export async function sendOnce(
  dispatcher: Dispatcher,
  { url, method, headers, body, wantsText, maxBytes, signal }: Request,
): Promise<HttpResponse> {
  const { origin, pathname, search } = new URL(url);
  const collector = new ResponseCollector(signal, maxBytes);
  try {
    // `reset: false` keeps the connection open. By default, undici closes it after a DELETE with a body. The bot
    // sends one to release each lock (a Lease), so every release would cost a new handshake.
    dispatcher.dispatch({ origin, path: pathname + search, method, headers, body, reset: false }, collector);
    const { status, headers: received, text } = await collector.response;
    const content = wantsText === true ? { body: text, isJson: false } : parseJsonBody(text);
    const needsTls = status === 400 && /HTTP request (?:to an|was sent to) HTTPS/.test(text ?? '');
    return {
      status,
      ...content,
      ...(needsTls && { needsTls }),
      header: (name) => [received[name]].flat()[0],
    };
  } catch (error) {
    // Drop the original error, because it contains the token and the secret value.
    const { isUnsent, why } = describeConnectionError(error);
    const isSent = body === undefined ? !isUnsent : collector.isSent;
    throw new NoResponse(isSent, why, error);
  }
}

/** Parses a body as JSON. Never throws, because the parser's error message would quote the body. */
export function parseJsonBody(text: string | undefined): Pick<HttpResponse, 'body' | 'isJson'> {
  if (text === '') return { body: undefined, isJson: true };
  try {
    return { body: JSON.parse(text ?? '') as unknown, isJson: true };
  } catch {
    return { body: undefined, isJson: false };
  }
}

/**
 * The error for a request that got no response. It replaces the library's error, which contains the request and
 * therefore the token (and, for Vault, the secret value).
 */
export class NoResponse extends Error {
  override readonly name = 'NoResponse';
  /** Whether any part of the request may have reached the server. */
  readonly isSent: boolean;
  /** The cause, worded to follow the server's name: "refused the connection". */
  readonly why: string;
  readonly isTls: boolean;
  readonly isRefused: boolean;
  readonly certificate: ReturnType<typeof certificateProblemOf>;
  readonly certificateNames: string[] | undefined;

  /** Keeps only facts about `error`, and never the error itself. */
  constructor(isSent: boolean, why: string, error?: unknown) {
    super(why);
    this.certificate = certificateProblemOf(error);
    this.certificateNames = certificateNamesOf(error);
    this.isTls = isTlsFailure(error);
    this.isRefused = isRefusedConnection(error);
    this.isSent = isSent;
    this.why = why;
  }
}
