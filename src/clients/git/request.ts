/** Sends authenticated requests to a Git host's REST API. */

import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import type { Call, Clock } from '../../core/call.ts';
import { ChatelaineError, type ErrorCode } from '../../core/errors.ts';
import type { RepositoryName } from '../../core/names.ts';
import {
  type Answer,
  exchange,
  type Request as HttpRequest,
  isServerFault,
  type NoAnswer,
  retryAfterMs,
  type Transport,
} from '../http.ts';

export interface HostOptions {
  /** The API URL without a trailing slash: `https://api.github.com`, `https://git.example.org/api/v1`. */
  readonly api: string;
  readonly repository: RepositoryName;
  /** Headers that select the media type and the API version. */
  readonly headers: Readonly<Record<string, string>>;
  readonly version: string;
  readonly credential: Credential;
  readonly transport: Pick<Transport, 'send'>;
  readonly clock: Clock;
  /** The timeout for one request, including its retries. Only tests override the default of 15 seconds. */
  readonly deadlineMs?: number;
}

/** Supplies the Authorization header for the bot's requests. */
export interface Credential {
  /** Returns the header value. Throws if the token can't be obtained. */
  authorization(call: Call): Promise<string>;
  /** Discards a token that the host rejected. Returns false if there is no way to get a different one. */
  forget(): boolean;
}

const defaultTimeoutMs = 15_000;

/** The HTTP client for one repository. It converts failed requests to the port's errors. */
export class Host {
  readonly repository: RepositoryName;
  readonly clock: Clock;
  readonly #options: HostOptions;
  readonly #kept = new LRUCache<string, Kept>({ max: 200 });

  constructor(options: HostOptions) {
    this.#options = options;
    this.repository = options.repository;
    this.clock = options.clock;
  }

  /**
   * Returns the validated response body. Throws the same errors as `send`, and forge-unexpected if the body doesn't
   * match the schema.
   */
  async read<Shape extends z.ZodType>(shape: Shape, request: Request, call: Call): Promise<z.infer<Shape>> {
    const answer = await this.ask(request, call);
    return this.check(shape, request, answer);
  }

  /** Like `read`, but returns undefined on 404. */
  async find<Shape extends z.ZodType>(
    shape: Shape,
    request: Request,
    call: Call,
  ): Promise<z.infer<Shape> | undefined> {
    const answer = await this.ask({ ...request, also: [404] }, call);
    return answer.status === 404 ? undefined : this.check(shape, request, answer);
  }

  /** Validates a response body. Throws forge-unexpected if it doesn't match the schema. */
  check<Shape extends z.ZodType>(shape: Shape, request: Request, answer: Answer): z.infer<Shape> {
    const result = shape.safeParse(answer.body);
    if (result.success) return result.data;
    throw unexpectedAnswer(this.describe(request), answer);
  }

  /**
   * Returns the response if its status is a success or is listed in `allowedStatuses`. Otherwise throws one of the
   * port's errors. A GET is retried up to twice after a connection or server error, and is conditional if an ETag is
   * cached. Writes that may have reached the host are never retried.
   */
  async ask(request: Request, call: Call): Promise<Answer> {
    const answer = await this.#exchange(request, call);
    const { status } = answer;
    if (status < 300) return answer;
    const attempt = this.describe(request);
    // Check for rate limiting first: it can arrive as a 403, which must not be mistaken for a missing permission.
    const retryAt = retryAtOf(answer, this.clock.now());
    if (retryAt !== undefined) throw limitedFault(attempt, status, retryAt);
    if ((request.also ?? []).includes(status)) return answer;
    // For an archived repository, GitHub returns 403 and Gitea 423. Look up the repository instead of parsing the
    // error message.
    if (attempt.writes && (status === 403 || status === 423) && (await this.#isArchived(call))) {
      throw archivedFault(attempt, this.repository);
    }
    throw answerFault(attempt, answer);
  }

  /** Sends a deliberately invalid request, and returns whether the host rejected it for lack of permission. */
  async isForbidden(request: Request, call: Call): Promise<boolean> {
    const anyError = Array.from({ length: 200 }, (_, index) => 400 + index);
    const { status } = await this.ask({ ...request, also: anyError }, call);
    return status === 401 || status === 403;
  }

  /** Describes a request for use in error messages. */
  describe({ method = 'GET', doing, right = 'Metadata: read' }: Request): Attempt {
    return { doing: `${doing} (${this.repository})`, right, writes: method !== 'GET' };
  }

  async #isArchived(call: Call): Promise<boolean> {
    const request: Request = { path: '', doing: 'looking at the repository' };
    const answer = await this.#exchange(request, call).catch(() => undefined);
    return (answer?.body as { readonly archived?: unknown } | undefined)?.archived === true;
  }

  #exchange(request: Request, call: Call): Promise<Answer> {
    const attempt = this.describe(request);
    const options = {
      clock: this.clock,
      doing: attempt.doing,
      timeoutMs: this.#options.deadlineMs ?? defaultTimeoutMs,
      isRepeatable: !attempt.writes,
      toFault: (error: NoAnswer) => noAnswerFault(attempt, error),
    };
    return exchange(options, call.signal, (signal) => this.#once(request, { ...call, signal }));
  }

  /** Sends the request. If the host rejects a renewable token, sends it once more with a new token. */
  async #once(request: Request, call: Call): Promise<Answer> {
    const answer = await this.#send(request, call);
    if (answer.status !== 401 || !this.#options.credential.forget()) return answer;
    return this.#send(request, call);
  }

  async #send(request: Request, call: Call): Promise<Answer> {
    const { method = 'GET' } = request;
    const url = this.#urlOf(request);
    const kept = method === 'GET' ? this.#kept.get(url) : undefined;
    const headers = await this.#headersOf(request, kept?.etag, call);
    const body = request.body === undefined ? undefined : JSON.stringify(request.body);
    const answer = await this.#options.transport.send({ method, url, headers, body, signal: call.signal });
    if (answer.status === 304 && kept !== undefined) return kept.answer;
    if (method === 'GET' && request.isUnkept !== true) this.#keep(url, answer);
    return answer;
  }

  #keep(url: string, answer: Answer): void {
    const etag = answer.header('etag');
    if (answer.status === 200 && etag !== undefined) this.#kept.set(url, { etag, answer });
  }

  async #headersOf({ body }: Request, etag: string | undefined, call: Call): Promise<HttpRequest['headers']> {
    const { headers, version, credential } = this.#options;
    return {
      ...headers,
      authorization: await credential.authorization(call),
      'user-agent': `chatelaine/${version}`,
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      ...(etag === undefined ? {} : { 'if-none-match': etag }),
    };
  }

  #urlOf({ path, of }: Request): string {
    const { api } = this.#options;
    return of === 'api' ? `${api}${path}` : `${api}/repos/${this.repository}${path}`;
  }
}

interface Kept {
  readonly etag: string;
  readonly answer: Answer;
}

export interface Request {
  readonly method?: 'GET' | 'POST' | 'PATCH' | 'PUT' | 'DELETE';
  /**
   * Relative to the repository's URL (`/pulls`), or to the API root if `of` is 'api'. Built only from validated names
   * and numbers.
   */
  readonly path: string;
  readonly of?: 'api';
  readonly body?: unknown;
  /** The action as a gerund, without the repository name: "opening a proposal". */
  readonly doing: string;
  readonly right?: string;
  /** Error statuses that the caller handles itself. */
  readonly also?: readonly number[];
  /** Keeps the response out of the ETag cache, because the caller caches it or because it must not stay in memory. */
  readonly isUnkept?: boolean;
}

/** Describes a request in error messages. */
export interface Attempt {
  /** The action as a gerund: "opening a proposal in owner/cluster". */
  readonly doing: string;
  /** The required permission, as GitHub names it: "Contents: write". */
  readonly right: string;
  /** Whether the request is a write, which may have been applied even if no response arrived. */
  readonly writes: boolean;
}

const open = 'The change may have been made or not. It is safe to ask again.';

const unchanged = 'Nothing changed.';

/** The error for a successful response with an unexpected body, such as a proxy's page or a different API version. */
export function unexpectedAnswer(asked: Attempt, { status }: Pick<Answer, 'status'>): ChatelaineError {
  return gitHostFault(asked, {
    code: 'forge-unexpected',
    wrong: `the answer (HTTP ${status}) makes no sense for this Git host`,
    state: asked.writes ? open : unchanged,
    next: 'Check `git.host` and `git.address`, and whether a proxy stands in between.',
    status,
  });
}

interface Words {
  readonly code: ErrorCode;
  readonly wrong: string;
  readonly next: string;
  readonly state?: string;
  readonly status?: number;
  readonly retryAt?: number;
}

/** Creates a user-facing Git host error. Never pass it any part of a response body or a token. */
export function gitHostFault(
  { doing }: Pick<Attempt, 'doing'>,
  { state = unchanged, ...words }: Words,
): ChatelaineError {
  return new ChatelaineError({ doing, state, ...words });
}

/** The error for a write to an archived repository. */
export function archivedFault(asked: Attempt, repository: string): ChatelaineError {
  return gitHostFault(asked, {
    code: 'forge-archived',
    wrong: `the repository ${repository} is archived`,
    next: 'Its owner can unarchive it; or set `git.repository` to the one in use.',
  });
}

/** The error for a failure status that the caller doesn't handle itself. */
export function answerFault(asked: Attempt, answer: Answer): ChatelaineError {
  const { status } = answer;
  const known: Readonly<Record<number, (asked: Attempt) => Words>> = {
    401: unknownToken,
    403: denied,
    404: missing,
  };
  const words = known[status]?.(asked) ?? (isServerFault(answer) ? failed(asked, status) : refused(status));
  return gitHostFault(asked, { ...words, status });
}

/**
 * Returns the time when a rate-limited request can be retried, or undefined if the response is not a rate limit.
 * GitHub uses both 403 and 429, with either `retry-after` or an exhausted quota and `x-ratelimit-reset`. A secondary
 * rate limit may give no time at all.
 */
function retryAtOf(answer: Answer, now: number): number | undefined {
  const { status } = answer;
  if (status !== 429 && status !== 403) return undefined;
  const pause = retryAfterMs(answer);
  if (pause !== undefined) return now + pause;
  const reset = Number(answer.header('x-ratelimit-reset') ?? 'none') * 1000;
  if (answer.header('x-ratelimit-remaining') === '0' && Number.isFinite(reset)) {
    return Math.min(Math.max(reset, now), now + 86_400_000);
  }
  return status === 429 || isLesserLimit(answer) ? now + 60_000 : undefined;
}

/**
 * GitHub's secondary rate limit can be a 403 that is recognisable only by its message (hub4j/github-api#1805). It
 * doesn't mean that a permission is missing.
 */
function isLesserLimit({ body }: Answer): boolean {
  const { message } = (body ?? {}) as { readonly message?: unknown };
  return typeof message === 'string' && /rate limit|abuse detection/i.test(message.slice(0, 500));
}

function limitedFault(asked: Attempt, status: number, retryAt: number): ChatelaineError {
  return gitHostFault(asked, {
    code: 'forge-rate-limited',
    wrong: `the Git host is rate limiting the bot until ${new Date(retryAt).toISOString()}`,
    next: 'Ask again then. Open proposals carry on by themselves.',
    status,
    retryAt,
  });
}

function unknownToken(): Words {
  return {
    code: 'forge-denied',
    wrong: 'the Git host rejects the bot’s token, or it has expired',
    next: 'Put a new one where `git.auth` points.',
  };
}

const doctor = 'Run /vault doctor: it looks at the Git host, the token and the repository.';

function denied({ right }: Attempt): Words {
  return { code: 'forge-denied', wrong: `the bot’s token lacks a right: ${right}`, next: doctor };
}

function missing(): Words {
  return {
    code: 'forge-missing',
    wrong: 'the Git host has no such thing, or the bot’s token can’t see it',
    next: doctor,
  };
}

function failed({ writes }: Attempt, status: number): Words {
  return {
    code: 'forge-unreachable',
    wrong: `the Git host or something in front of it failed (HTTP ${status})`,
    state: writes ? open : unchanged,
    next: doctor,
  };
}

function refused(status: number): Words {
  const moved = status >= 300 && status < 400;
  return {
    code: 'forge-unexpected',
    wrong: moved
      ? `the Git host sends us elsewhere (HTTP ${status}); the token is not taken there`
      : `the Git host refused it (HTTP ${status}) without a reason that the bot knows`,
    next: moved ? 'Fix git.address, or git.repository if the repository was renamed.' : doctor,
  };
}

/** The error for a request that got no response. */
function noAnswerFault(asked: Attempt, { isSent, why }: NoAnswer): ChatelaineError {
  return gitHostFault(asked, {
    code: 'forge-unreachable',
    wrong: `the Git host ${why}`,
    state: asked.writes && isSent ? open : unchanged,
    next: doctor,
  });
}

/** The host's query parameter for the page size, and its maximum value. */
export interface PageSize {
  readonly parameter: 'per_page' | 'limit';
  readonly most: number;
}

export interface Pages {
  readonly request: Request;
  readonly size: PageSize;
  /** Returns true to stop after this page, even if there are more. */
  readonly enough?: (page: readonly unknown[]) => boolean;
}

/** Enough for any realistic number of open pull requests. The limit stops an endless list from blocking the bot. */
const mostPages = 20;

/** Reads all pages of a list, up to `maxPages`. */
export async function listPages<Shape extends z.ZodType>(
  host: Host,
  shape: Shape,
  { request, size, enough = () => false }: Pages,
  call: Call,
): Promise<readonly z.infer<Shape>[]> {
  const all: z.infer<Shape>[] = [];
  for (let page = 1; page <= mostPages; page += 1) {
    const query = `${size.parameter}=${size.most}&page=${page}`;
    const path = `${request.path}${request.path.includes('?') ? '&' : '?'}${query}`;
    const found = await host.read(z.array(shape), { ...request, path }, call);
    all.push(...found);
    // A page with more entries than requested means that the host doesn't paginate this list.
    if (found.length !== size.most || enough(found)) break;
  }
  return all;
}

/** URL-encodes each segment of a branch name or path. The names are already validated, so this is defence in depth. */
export function inUrl(name: string): string {
  return name.split('/').map(encodeURIComponent).join('/');
}

/**
 * A token from a file or environment variable. It is read for every request, so it can be replaced without restarting
 * the bot.
 */
export function staticToken(scheme: 'Bearer' | 'token', read: () => string): Credential {
  return {
    async authorization() {
      const token = readToken(read);
      // Threat: header injection through a line break in the token.
      if (/^[\x21-\x7e]{1,500}$/.test(token)) return `${scheme} ${token}`;
      throw unreadable('it is empty, or holds something that no token does');
    },
    forget: () => false,
  };
}

function readToken(read: () => string): string {
  try {
    return read().trim();
  } catch {
    throw unreadable('the file or variable that git.auth names can’t be read');
  }
}

function unreadable(wrong: string): ChatelaineError {
  return new ChatelaineError({
    code: 'forge-denied',
    doing: 'reading the bot’s token for the Git host',
    wrong,
    state: 'Nothing was sent.',
    next: 'Put the token where `git.auth` points.',
  });
}
