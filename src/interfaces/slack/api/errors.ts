/** Classifies failed Slack API calls. */

import { isUnsentCode } from '../../../core/connection-errors.ts';
import { ChatelaineError } from '../../../core/errors.ts';

/** Classifies a library's error by its codes, never by its text. */
export function toSlackError(error: unknown): SlackError {
  if (error instanceof SlackError) return error;
  const code = property(error, 'code');
  if (code === 'slack_webapi_rate_limited_error') {
    return new SlackError('limited', 'ratelimited', Number(property(error, 'retryAfter')) * 1000 || 1_000);
  }
  if (code === 'slack_webapi_platform_error')
    return platformError(property(property(error, 'data'), 'error'));
  if (code === 'slack_webapi_http_error') {
    return new SlackError('unanswered', `http_${Number(property(error, 'statusCode')) || 0}`);
  }
  const cause = property(property(error, 'original'), 'cause');
  const systemCode = safeCode(property(cause, 'code'), 'no_answer');
  const isUnsent = isUnsentCode(systemCode, property(cause, 'syscall'));
  return new SlackError(isUnsent ? 'unsent' : 'unanswered', systemCode);
}

/**
 * Why a call failed, which decides whether it may be retried.
 * - limited: Slack didn't carry it out. Wait and retry.
 * - unsent: it never reached Slack.
 * - unanswered: Slack may have carried it out.
 * - refused: retrying won't help.
 */
export type SlackErrorKind = 'limited' | 'unsent' | 'unanswered' | 'refused';

/**
 * A failed Slack call. It keeps no reference to the library's error, whose headers, bodies and `cause` could
 * otherwise end up in a log.
 */
export class SlackError extends Error {
  override readonly name = 'SlackError';
  readonly kind: SlackErrorKind;
  /** Slack's own code (`not_in_channel`), or the system's (`ECONNREFUSED`). */
  readonly code: string;
  readonly retryAfterMs: number;

  constructor(kind: SlackErrorKind, code: string, retryAfterMs = 0) {
    super(`Slack: ${code}`);
    this.kind = kind;
    this.code = code;
    this.retryAfterMs = retryAfterMs;
  }
}

function property(value: unknown, key: string): unknown {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>)[key] : undefined;
}

/** Errors inside Slack: the call may still have been carried out. */
const serverErrorCodes = new Set([
  'internal_error',
  'fatal_error',
  'service_unavailable',
  'request_timeout',
  'team_added_to_org',
  'accesslimited',
]);

function platformError(error: unknown): SlackError {
  const code = safeCode(error, 'not_json');
  if (code === 'ratelimited' || code === 'rate_limited') return new SlackError('limited', code, 1_000);
  return new SlackError(serverErrorCodes.has(code) || code === 'not_json' ? 'unanswered' : 'refused', code);
}

/**
 * Returns the error code if it is a single word, and `otherwise` if not. When a response isn't JSON, @slack/web-api
 * puts its whole body in place of the code.
 */
function safeCode(code: unknown, otherwise: string): string {
  return typeof code === 'string' && /^\w{1,60}$/.test(code) ? code : otherwise;
}

/** Converts a Slack error into an error for users. `state` describes the situation after the failure. */
export function describeSlackFailure(error: unknown, activity: string, state: string): ChatelaineError {
  const slackError = toSlackError(error);
  const refused = slackError.kind === 'refused';
  return new ChatelaineError({
    code: refused ? 'slack-refused' : 'slack-unreachable',
    activity,
    problem: refused
      ? `Slack rejected the request (${slackError.code})`
      : `Slack isn’t responding (${slackError.code})`,
    state,
    next: refused ? adviceFor(slackError.code) : 'Try again when Slack is available.',
  });
}

export const deadTokenCodes: ReadonlySet<string> = new Set([
  'invalid_auth',
  'not_authed',
  'token_revoked',
  'token_expired',
  'account_inactive',
]);

export const replaceTokenAdvice = 'An admin must replace the bot’s Slack token, then restart the bot.';

function adviceFor(code: string): string {
  if (deadTokenCodes.has(code)) return replaceTokenAdvice;
  return /scope|auth|token|account|access|permission|not_allowed/.test(code)
    ? 'Check that the Slack app is installed and has the required scopes.'
    : 'Try again. If it fails again, check the bot’s logs.';
}
