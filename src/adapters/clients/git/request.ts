/** Sends authenticated requests to a Git host's REST API. */

import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import type { Clock } from '../../../core/clock.ts';
import type { RepositoryName } from '../../../core/names/git.ts';
import {
  exchange,
  type Request as HttpRequest,
  type HttpResponse,
  type NoResponse,
  type Transport,
} from '../http.ts';
import {
  archivedError,
  noResponseError,
  type RequestInfo,
  rateLimitError,
  rateLimitResetTime,
  responseError,
  unexpectedResponseError,
} from './errors.ts';

export interface HostClientOptions {
  /** The API URL without a trailing slash: `https://api.github.com`, `https://git.example.org/api/v1`. */
  readonly api: string;
  readonly repository: RepositoryName;
  /** Headers that select the media type and the API version. */
  readonly headers: Readonly<Record<string, string>>;
  readonly version: string;
  readonly credential: Credential;
  /** Names the permission that a request needs. Default: the request's `permission`, which uses GitHub's names. */
  readonly permissionOf?: (request: Request) => string;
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
  invalidate(): boolean;
}

/**
 * Matches any token that fits in an HTTP header. It checks nothing more, because hosts change their token formats: a
 * GitHub installation token has over 500 characters. Threat: header injection through a line break.
 */
export const tokenPattern = /^[\x21-\x7e]{1,8192}$/;

const defaultTimeoutMs = 15_000;

/** The HTTP client for one repository. It converts failed requests to the port's errors. */
export class HostClient {
  readonly repository: RepositoryName;
  readonly clock: Clock;
  readonly #options: HostClientOptions;
  readonly #etagCache = new LRUCache<string, CachedResponse>({ max: 200 });

  constructor(options: HostClientOptions) {
    this.#options = options;
    this.repository = options.repository;
    this.clock = options.clock;
  }

  /**
   * Returns the validated response body. Throws the same errors as `send`, and forge-unexpected if the body doesn't
   * match the schema.
   */
  async read<Shape extends z.ZodType>(shape: Shape, request: Request, call: Call): Promise<z.infer<Shape>> {
    const response = await this.send(request, call);
    return this.parse(shape, request, response);
  }

  /** Like `read`, but returns undefined on 404. */
  async find<Shape extends z.ZodType>(
    shape: Shape,
    request: Request,
    call: Call,
  ): Promise<z.infer<Shape> | undefined> {
    const response = await this.send({ ...request, allowedStatuses: [404] }, call);
    return response.status === 404 ? undefined : this.parse(shape, request, response);
  }

  /** Validates a response body. Throws forge-unexpected if it doesn't match the schema. */
  parse<Shape extends z.ZodType>(shape: Shape, request: Request, response: HttpResponse): z.infer<Shape> {
    const result = shape.safeParse(response.body);
    if (result.success) return result.data;
    throw unexpectedResponseError(this.describe(request), response);
  }

  /**
   * Returns the response if its status is a success or is listed in `allowedStatuses`. Otherwise throws one of the
   * port's errors. A GET is retried up to twice after a connection or server error, and is conditional if an ETag is
   * cached. Writes that may have reached the host are never retried.
   */
  async send(request: Request, call: Call): Promise<HttpResponse> {
    const response = await this.#exchange(request, call);
    const { status } = response;
    if (status < 300) return response;
    const info = this.describe(request);
    // Check for rate limiting first: it can arrive as a 403, which must not be mistaken for a missing permission.
    const retryAt = rateLimitResetTime(response, this.clock.now());
    if (retryAt !== undefined) throw rateLimitError(info, status, retryAt);
    if ((request.allowedStatuses ?? []).includes(status)) return response;
    // For an archived repository, GitHub returns 403 and Gitea 423. Look up the repository instead of parsing the
    // error message.
    if (info.writes && (status === 403 || status === 423) && (await this.#isArchived(call))) {
      throw archivedError(info, this.repository);
    }
    throw responseError(info, response);
  }

  /** Sends a deliberately invalid request, and returns whether the host rejected it for lack of permission. */
  async isForbidden(request: Request, call: Call): Promise<boolean> {
    const anyError = Array.from({ length: 200 }, (_, index) => 400 + index);
    const { status } = await this.send({ ...request, allowedStatuses: anyError }, call);
    return status === 401 || status === 403;
  }

  /** Describes a request for use in error messages. */
  describe(request: Request): RequestInfo {
    const { method = 'GET', activity } = request;
    const permission = this.#options.permissionOf?.(request) ?? request.permission ?? 'Metadata: read';
    return { activity: `${activity} (${this.repository})`, permission, writes: method !== 'GET' };
  }

  async #isArchived(call: Call): Promise<boolean> {
    const request: Request = { path: '', activity: 'reading the repository' };
    const response = await this.#exchange(request, call).catch(() => undefined);
    return (response?.body as { readonly archived?: unknown } | undefined)?.archived === true;
  }

  #exchange(request: Request, call: Call): Promise<HttpResponse> {
    const info = this.describe(request);
    const options = {
      clock: this.clock,
      activity: info.activity,
      timeoutMs: this.#options.deadlineMs ?? defaultTimeoutMs,
      isDeciding: !info.writes && call.isDeciding,
      isRepeatable: !info.writes,
      toFault: (error: NoResponse) => noResponseError(info, error),
    };
    return exchange(options, call.signal, (signal) => this.#sendWithReauth(request, { ...call, signal }));
  }

  /** Sends the request. If the host rejects a renewable token, sends it once more with a new token. */
  async #sendWithReauth(request: Request, call: Call): Promise<HttpResponse> {
    const response = await this.#sendOnce(request, call);
    if (response.status !== 401 || !this.#options.credential.invalidate()) return response;
    return this.#sendOnce(request, call);
  }

  async #sendOnce(request: Request, call: Call): Promise<HttpResponse> {
    const { method = 'GET' } = request;
    const url = this.#urlOf(request);
    const isCached = method === 'GET' && request.skipCache !== true;
    const cached = isCached ? this.#etagCache.get(url) : undefined;
    const headers = await this.#headersOf(request, cached?.etag, call);
    const body = request.body === undefined ? undefined : JSON.stringify(request.body);
    const response = await this.#options.transport.send({ method, url, headers, body, signal: call.signal });
    if (response.status === 304 && cached !== undefined) return cached.response;
    if (isCached) this.#cacheResponse(url, response);
    return response;
  }

  #cacheResponse(url: string, response: HttpResponse): void {
    const etag = response.header('etag');
    if (response.status === 200 && etag !== undefined) this.#etagCache.set(url, { etag, response });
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

interface CachedResponse {
  readonly etag: string;
  readonly response: HttpResponse;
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
  readonly activity: string;
  readonly permission?: string;
  /** Error statuses that the caller handles itself. */
  readonly allowedStatuses?: readonly number[];
  /** Bypasses the ETag cache, because the caller caches the response or needs fresh headers, or it must not stay in memory. */
  readonly skipCache?: boolean;
}

/** URL-encodes each segment of a branch name or path. The names are already validated, so this is defence in depth. */
export function encodePath(name: string): string {
  return name.split('/').map(encodeURIComponent).join('/');
}

export const accountRequest: Request = { path: '/user', of: 'api', activity: 'looking up the bot’s account' };
