/** Sends authenticated requests to a Git host's REST API. */

import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import type { Call, Clock } from '../../core/call.ts';
import type { RepositoryName } from '../../core/names.ts';
import type { Answer, Request as HttpRequest, NoAnswer, Transport } from '../http.ts';
import { exchange } from '../http.ts';
import type { Attempt } from './errors.ts';
import {
  answerFault,
  archivedFault,
  limitedFault,
  noAnswerFault,
  retryAtOf,
  unexpectedAnswer,
} from './errors.ts';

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

/** URL-encodes each segment of a branch name or path. The names are already validated, so this is defence in depth. */
export function inUrl(name: string): string {
  return name.split('/').map(encodeURIComponent).join('/');
}
