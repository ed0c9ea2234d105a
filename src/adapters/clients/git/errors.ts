/** Converts failed Git host requests to user-facing errors. */

import { commandExample } from '../../../core/cards/message.ts';
import { ChatelaineError, type ErrorDetails } from '../../../core/errors.ts';
import { type HttpResponse, isServerError, type NoResponse, retryAfterMs } from '../http.ts';

/** Describes a request in error messages. */
export interface RequestInfo {
  /** The action as a gerund: "opening a proposal in owner/cluster". */
  readonly activity: string;
  /** The required permission, as GitHub names it: "Contents: write". */
  readonly permission: string;
  /** Whether the request is a write, which may have been applied even if no response arrived. */
  readonly writes: boolean;
}

const outcomeUnknown = 'The change may or may not have been applied, but it is safe to retry.';

const unchanged = 'Nothing was changed.';

/** The error for a successful response with an unexpected body, such as a proxy's page or a different API version. */
export function unexpectedResponseError(
  request: RequestInfo,
  { status }: Pick<HttpResponse, 'status'>,
): ChatelaineError {
  return gitHostError(request, {
    code: 'forge-unexpected',
    problem: `Chatelaine couldn’t parse the Git host’s response (HTTP ${status})`,
    state: request.writes ? outcomeUnknown : unchanged,
    next: 'Check `git.host` and `git.address`, and any proxy between the bot and the Git host.',
    status,
  });
}

export type GitErrorText = Omit<ErrorDetails, 'activity' | 'state'> & { readonly state?: string };

/** Creates a user-facing Git host error. Never pass it any part of a response body or a token. */
export function gitHostError(
  { activity }: Pick<RequestInfo, 'activity'>,
  { state = unchanged, ...text }: GitErrorText,
): ChatelaineError {
  return new ChatelaineError({ activity, state, ...text });
}

/** The error for a write to an archived repository. */
export function archivedError(request: RequestInfo, repository: string): ChatelaineError {
  return gitHostError(request, {
    code: 'forge-archived',
    problem: `the repository ${repository} is archived`,
    next: 'Unarchive the repository, or set `git.repository` to the one you use now.',
  });
}

/** The error for a failure status that the caller doesn't handle itself. */
export function responseError(request: RequestInfo, response: HttpResponse): ChatelaineError {
  const { status } = response;
  const known: Readonly<Record<number, GitErrorText>> = {
    401: {
      code: 'forge-denied',
      problem: 'the bot’s Git token is invalid or has expired',
      next: 'Replace the token configured in `git.auth`.',
    },
    403: {
      code: 'forge-denied',
      problem: `the bot’s token is missing a required permission (${request.permission})`,
      next: runDoctor,
    },
    404: {
      code: 'forge-missing',
      problem: 'the requested resource doesn’t exist on the Git host, or the bot’s token can’t access it',
      next: runDoctor,
    },
  };
  const text =
    known[status] ?? (isServerError(response) ? serverError(request, status) : unexpectedStatus(status));
  return gitHostError(request, { ...text, status });
}

/**
 * Returns the time when a rate-limited request can be retried, or undefined if the response is not a rate limit.
 * GitHub uses both 403 and 429, with either `retry-after` or an exhausted quota and `x-ratelimit-reset`. A secondary
 * rate limit may give no time at all.
 */
export function rateLimitResetTime(response: HttpResponse, now: number): number | undefined {
  const { status } = response;
  if (status !== 429 && status !== 403) return undefined;
  const pause = retryAfterMs(response);
  if (pause !== undefined) return now + pause;
  const reset = Number(response.header('x-ratelimit-reset') ?? 'none') * 1000;
  if (response.header('x-ratelimit-remaining') === '0' && Number.isFinite(reset)) {
    return Math.min(Math.max(reset, now), now + 86_400_000);
  }
  return status === 429 || isSecondaryRateLimit(response) ? now + 60_000 : undefined;
}

/**
 * Whether a response reports GitHub's secondary rate limit. That limit can arrive as a 403, which only its message
 * distinguishes from a missing permission (hub4j/github-api#1805).
 */
function isSecondaryRateLimit({ body }: HttpResponse): boolean {
  const { message } = (body ?? {}) as { readonly message?: unknown };
  return typeof message === 'string' && /rate limit|abuse detection/i.test(message.slice(0, 500));
}

export function rateLimitError(request: RequestInfo, status: number, retryAt: number): ChatelaineError {
  return gitHostError(request, {
    code: 'forge-rate-limited',
    problem: `the Git host is rate limiting the bot until ${new Date(retryAt).toISOString()}`,
    next: 'Try again after that time. The bot will automatically resume work on its open pull requests.',
    status,
    retryAt,
  });
}

const runDoctor = `Run ${commandExample('vault doctor')} to check the Git host, the token and the repository.`;

function serverError({ writes }: RequestInfo, status: number): GitErrorText {
  return {
    code: 'forge-unreachable',
    problem: `the Git host or its proxy returned a server error (HTTP ${status})`,
    state: writes ? outcomeUnknown : unchanged,
    next: runDoctor,
  };
}

function unexpectedStatus(status: number): GitErrorText {
  const moved = status >= 300 && status < 400;
  return {
    code: 'forge-unexpected',
    problem: moved
      ? `the Git host returned a redirect (HTTP ${status}). To protect its token, the bot doesn’t follow redirects`
      : `the Git host rejected the request for an unknown reason (HTTP ${status})`,
    next: moved ? 'Check git.address. If the repository was renamed, update git.repository.' : runDoctor,
  };
}

/** The error for a request that got no response. */
export function noResponseError(request: RequestInfo, { isSent, why }: NoResponse): ChatelaineError {
  return gitHostError(request, {
    code: 'forge-unreachable',
    problem: `the Git host ${why}`,
    state: request.writes && isSent ? outcomeUnknown : unchanged,
    next: runDoctor,
  });
}
