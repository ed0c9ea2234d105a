/** Parses calls to the mock Slack Web API. */

import { channel } from 'node:diagnostics_channel';
import type { Received } from '../http-stand-in.ts';
import { type Fields, isFields, stringOf } from './shapes.ts';

/** A Web API call, parsed like Slack does: form or JSON, with the token in the header or in a field. */
export interface ApiCall {
  readonly method: string;
  readonly token: string;
  readonly args: Fields;
}

/** An API error, which is sent as `{ok: false, error}` plus the fields of `extra`. */
export class SlackError extends Error {
  readonly extra: Fields;

  constructor(code: string, extra: Fields = {}) {
    super(code);
    this.extra = extra;
  }
}

/** The diagnostics channel that reports each malformed payload. Tests subscribe to it and fail if anything arrives. */
export const malformedPayloads = 'chatelaine:slack:malformed-payloads';

/**
 * Creates the error for a malformed payload from the app. Also publishes the error to `malformedPayloads`, so that
 * tests fail even if the app ignores the error response.
 */
export function malformed(code: string, extra: Fields = {}): SlackError {
  channel(malformedPayloads).publish(`${code} ${JSON.stringify(extra)}`);
  return new SlackError(code, extra);
}

/** These fields contain JSON text if the call is form-encoded. */
const nested = ['blocks', 'view', 'metadata', 'attachments', 'unfurls'];

/** Throws SlackError invalid_form_data or json_not_object if the body can't be read. */
export function readCall(received: Received): ApiCall {
  const url = new URL(received.url, 'http://slack.invalid');
  const args = { ...Object.fromEntries(url.searchParams), ...readBody(received) };
  for (const field of nested) {
    const value = args[field];
    if (typeof value === 'string' && value !== '') args[field] = parseNested(value, field);
  }
  const bearer = /^Bearer (.+)$/i.exec(received.headers['authorization'] ?? '');
  return {
    method: url.pathname.replace(/^\/api\//, ''),
    token: bearer?.[1] ?? stringOf(args['token']),
    args,
  };
}

function readBody(received: Received): Record<string, unknown> {
  if (received.body === '') return {};
  const type = received.headers['content-type'] ?? '';
  if (!type.startsWith('application/json')) return Object.fromEntries(new URLSearchParams(received.body));
  const value = parse(received.body);
  if (!isFields(value)) throw malformed('json_not_object');
  return { ...value };
}

function parseNested(text: string, field: string): unknown {
  const value = parse(text);
  if (value !== undefined) return value;
  throw malformed(field === 'blocks' ? 'invalid_blocks_format' : 'invalid_arguments');
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}

/** Returns a required argument. Throws a SlackError with `code` if it is missing. */
export function stringArgument(args: Fields, field: string, code = 'invalid_arguments'): string {
  const value = stringOf(args[field]);
  if (value === '') {
    const messages = [`[ERROR] missing required field: ${field}`];
    throw malformed(code, code === 'invalid_arguments' ? { response_metadata: { messages } } : {});
  }
  return value;
}

/** Parses a boolean argument. Slack accepts `true` and `1`, also as strings. */
export function flag(value: unknown): boolean {
  return value === true || value === 'true' || value === '1' || value === 1;
}
