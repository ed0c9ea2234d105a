import { Readable } from 'node:stream';
import { Agent, type Dispatcher } from 'undici';
import type { Clock } from '../core/call.ts';
import { ChatelaineError, describeConnectionFault, isFault } from '../core/errors.ts';

/** How a request is sent and retried. */
export interface ExchangeOptions {
  readonly clock: Clock;
  /** From 0 to 1. Adds jitter to retries, so that several replicas of the bot don't come back all at once. */
  readonly random?: () => number;
  /** As a gerund: "writing kv/media/jellyfin". */
  readonly doing: string;
  /** For all attempts together. */
  readonly timeoutMs: number;
  /** It changes nothing, or is idempotent. */
  readonly isRepeatable: boolean;
  /** Whether a retry may get another answer. By default after a server error (5xx). */
  readonly isTransient?: (answer: Answer) => boolean;
  /** Makes the caller's own error for a request that got no answer. */
  readonly toFault: (error: NoAnswer) => ChatelaineError;
}

const maxRepetitions = 2;

/**
 * Sends a request and returns the answer, whatever its status. Retries a repeatable request if the connection
 * or the server failed, and any request that was never sent, or that the server refused because there are too
 * many (429). Throws what `toFault` makes. If the caller's signal ended the request, throws the signal's
 * reason instead, unless a write may already have been done.
 */
export async function exchange(
  options: ExchangeOptions,
  caller: AbortSignal,
  send: (signal: AbortSignal) => Promise<Answer>,
): Promise<Answer> {
  const { clock, doing, timeoutMs, isRepeatable, toFault } = options;
  if (caller.aborted) throw abortReason(caller, doing);
  const outcome = await withTimeout(clock, caller, timeoutMs, (signal) => attempt(options, signal, send));
  const mayBeDone = !isRepeatable && (!(outcome instanceof NoAnswer) || outcome.isSent);
  if (caller.aborted && !mayBeDone) throw abortReason(caller, doing);
  if (outcome instanceof NoAnswer) throw toFault(outcome);
  return outcome;
}

async function attempt(
  options: ExchangeOptions,
  signal: AbortSignal,
  send: (signal: AbortSignal) => Promise<Answer>,
): Promise<Answer | NoAnswer> {
  for (let repetition = 0; ; repetition += 1) {
    const outcome = await send(signal).catch((error: unknown) => {
      if (error instanceof NoAnswer) return error;
      throw error;
    });
    const pause = pauseAfter(outcome, repetition, options);
    if (pause === undefined || repetition === maxRepetitions || signal.aborted) return outcome;
    await options.clock.sleep(pause, signal).catch(() => undefined);
    if (signal.aborted) return outcome;
  }
}

/** If the server asks for a longer wait, the caller gets the answer and decides. */
const maxRetryAfterMs = 3_000;

/** Milliseconds until the next attempt; undefined if there must not be one. */
function pauseAfter(
  outcome: Answer | NoAnswer,
  repetition: number,
  options: ExchangeOptions,
): number | undefined {
  const { random = Math.random } = options;
  const pause = 100 * 3 ** repetition * (0.75 + random() / 2);
  if (outcome instanceof NoAnswer || outcome.status !== 429)
    return mayRepeat(outcome, options) ? pause : undefined;
  const asked = retryAfterMs(outcome) ?? pause;
  return asked > maxRetryAfterMs ? undefined : asked;
}

function mayRepeat(
  outcome: Answer | NoAnswer,
  { isRepeatable, isTransient = isServerFault }: ExchangeOptions,
): boolean {
  if (outcome instanceof NoAnswer) return isRepeatable || !outcome.isSent;
  return isRepeatable && isTransient(outcome);
}

export function isServerFault({ status }: Pick<Answer, 'status'>): boolean {
  return status >= 500;
}

/** How long the server asks us to wait; at most a day. */
export function retryAfterMs(answer: Answer): number | undefined {
  const seconds = Number(answer.header('retry-after') ?? 'none');
  return seconds >= 0 ? Math.min(seconds, 86_400) * 1000 : undefined;
}

/** The caller's own reason if it is a fault. Anything else means that time ran out. */
export function abortReason({ reason }: AbortSignal, doing: string): ChatelaineError {
  if (isFault(reason)) return reason;
  return new ChatelaineError({
    code: 'deadline-passed',
    doing,
    wrong: 'it took too long',
    state: 'What was done until then stays as it is.',
    next: 'Ask again.',
    isUnsure: true,
  });
}

/** One for all: a new one takes a stack trace, which costs more than the rest of `withTimeout`. */
const isOver = new DOMException('it is over', 'AbortError');

/** Runs work with a signal that is also aborted after this many milliseconds, and once the work has ended. */
export async function withTimeout<T>(
  clock: Clock,
  signal: AbortSignal,
  milliseconds: number,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const timeUp = new AbortController();
  const done = new AbortController();
  clock.sleep(milliseconds, done.signal).then(
    () => timeUp.abort(isOver),
    () => undefined,
  );
  try {
    return await work(AbortSignal.any([signal, timeUp.signal]));
  } finally {
    done.abort(isOver);
    // If one of several parallel requests fails, the others would otherwise hold connections for minutes.
    timeUp.abort(isOver);
  }
}

/** The connections to one server. */
export class Transport {
  /** PEM of the CA that signed the server's certificate. With it, no other CA is trusted. */
  readonly #ca: string | undefined;
  #agent: Agent;

  constructor(ca?: string) {
    this.#ca = ca;
    this.#agent = this.#open();
  }

  #open(): Agent {
    return new Agent({
      // Node 24.21 has been seen to write empty HTTP/2 frames without end: the process stood still, and took gigabytes.
      allowH2: false,
      connections: 8,
      pipelining: 1,
      keepAliveTimeout: 30_000,
      connect: { timeout: 5_000, ca: this.#ca },
    });
  }

  /** Throws NoAnswer. */
  send(request: Request): Promise<Answer> {
    return sendOnce(this.#agent, request);
  }

  /**
   * Makes further requests use new connections. A Service chooses a replica when a connection is opened, so a
   * connection that is kept alive would get the same refusal forever after its replica was sealed.
   */
  reconnect(): void {
    const old = this.#agent;
    this.#agent = this.#open();
    old.close().catch(() => undefined);
  }

  /** Cuts open connections. */
  async close(): Promise<void> {
    await this.#agent.destroy();
  }
}

export interface Request {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal: AbortSignal;
}

/** `body` is undefined if there was none, or if it was too long or not JSON; `isJson` tells these apart. */
export interface Answer {
  readonly status: number;
  readonly body: unknown;
  readonly isJson: boolean;
  header(name: string): string | undefined;
}

/**
 * Sends one request, without retries. Follows no redirect, which would take the token, and to Vault the
 * value, to whatever host it names; uses no proxy from the environment; limits the size of answers. Throws
 * NoAnswer.
 */
export async function sendOnce(
  dispatcher: Dispatcher,
  { url, method, headers, body, signal }: Request,
): Promise<Answer> {
  const progress = { isSent: false };
  const bytes = body === undefined ? undefined : Buffer.from(body);
  const { origin, pathname, search } = new URL(url);
  try {
    const response = await dispatcher.request({
      origin,
      path: pathname + search,
      method,
      headers: { ...headers, ...(bytes && { 'content-length': String(bytes.length) }) },
      body: bytes && Readable.from(yieldOnce(bytes, progress)),
      signal,
      // After a DELETE with a body, undici would close the connection: a handshake for each released lock.
      reset: false,
    });
    const content = parseJson(await readText(response.body));
    return { status: response.statusCode, ...content, header: (name) => firstOf(response.headers[name]) };
  } catch (error) {
    // Without the cause, which contains the token and the value.
    const { isUnsent, why } = describeConnectionFault(error);
    throw new NoAnswer(bytes === undefined ? !isUnsent : progress.isSent, why);
  }
}

/**
 * undici pulls the body once the connection is open and the request is about to be written. Before that,
 * nothing of it can have reached the server, whatever goes wrong.
 */
async function* yieldOnce(body: Uint8Array, progress: { isSent: boolean }): AsyncGenerator<Uint8Array> {
  progress.isSent = true;
  yield body;
}

/** A hundred GitHub pull requests take about 2 MB, and so do 500 ExternalSecrets. */
const maxBytes = 16 * 1024 * 1024;

/** Returns undefined, and closes the connection, as soon as the limit is exceeded. */
async function readText(stream: AsyncIterable<Uint8Array>): Promise<string | undefined> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of stream) {
    size += chunk.byteLength;
    if (size > maxBytes) return undefined;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}

/** Never throws, because a parser's message would quote what it read. */
function parseJson(text: string | undefined): Pick<Answer, 'body' | 'isJson'> {
  if (text === '') return { body: undefined, isJson: true };
  try {
    return { body: JSON.parse(text ?? '') as unknown, isJson: true };
  } catch {
    return { body: undefined, isJson: false };
  }
}

function firstOf(header: string | string[] | undefined): string | undefined {
  return Array.isArray(header) ? header[0] : header;
}

/**
 * A request without an answer, described in words of our own: a library's error contains the request, and
 * with it the token, and to Vault the value.
 */
export class NoAnswer extends Error {
  override readonly name = 'NoAnswer';
  /** Whether any part of it may have reached the server. */
  readonly isSent: boolean;
  /** In words that follow the server's name: "refused the connection". */
  readonly why: string;

  constructor(isSent: boolean, why: string) {
    super(why);
    this.isSent = isSent;
    this.why = why;
  }
}
