/** Request and response helpers for the mock Vault's HTTP API. */

import { randomUUID } from 'node:crypto';
import type { Received, Reply } from '../http-stand-in.ts';
import { isData } from './kv-store.ts';
import type { Token } from './tokens.ts';

/** A request as the handlers see it. */
export interface VaultRequest {
  readonly operation: 'read' | 'list' | 'write' | 'patch' | 'delete';
  /** The path without `/v1/`. For a list request, it ends in a slash. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly body: Readonly<Record<string, unknown>>;
  readonly contentType: string;
  readonly token: Token | undefined;
  /** The milliseconds in `X-Vault-Wrap-TTL`. */
  readonly wrapTtl: number | undefined;
  /** The caller to show on the page: the actor named by the bot, or else the token's display name. */
  readonly who: string;
}

/** Parses a request. Returns undefined if Vault doesn't support the method, or if the body isn't a JSON object. */
export function readRequest(
  received: Received,
  find: (id: string) => Token | undefined,
): VaultRequest | undefined {
  const url = new URL(received.url, 'http://vault');
  const body = readBody(received.body);
  const operation = operationOf(received.method, url.searchParams.get('list'));
  if (body === undefined || operation === undefined) return undefined;
  const path = decodeURIComponent(url.pathname).replace(/^\/v1\//, '');
  const { headers } = received;
  const token = find(headers['x-vault-token'] ?? '');
  return {
    operation,
    path: operation === 'list' ? `${path.replace(/\/$/, '')}/` : path,
    query: url.searchParams,
    body,
    contentType: headers['content-type'] ?? '',
    token,
    wrapTtl: secondsOf(headers['x-vault-wrap-ttl']),
    who: actorOf(headers, token),
  };
}

function actorOf(headers: Received['headers'], token: Token | undefined): string {
  return headers['x-chatelaine-actor'] ?? token?.displayName ?? 'nobody';
}

/** Node's HTTP parser rejects Vault's LIST method, so only the equivalent `?list=true` is supported. */
function operationOf(method: string, list: string | null): VaultRequest['operation'] | undefined {
  return method === 'GET' && (list === 'true' || list === '1') ? 'list' : operations[method];
}

const operations: Readonly<Record<string, VaultRequest['operation']>> = {
  GET: 'read',
  POST: 'write',
  PUT: 'write',
  PATCH: 'patch',
  DELETE: 'delete',
};

function readBody(text: string): Readonly<Record<string, unknown>> | undefined {
  if (text === '') return {};
  try {
    const body: unknown = JSON.parse(text);
    return isData(body) ? body : undefined;
  } catch {
    return undefined;
  }
}

/** A text parameter; empty if there is none. */
export function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Converts seconds, as a number or as `10s`, to milliseconds. */
export function secondsOf(value: unknown): number | undefined {
  const seconds = typeof value === 'number' ? value : Number.parseInt(textOf(value), 10);
  return Number.isNaN(seconds) ? undefined : seconds * 1000;
}

/** Vault's envelope around every answer with data. */
export function withData(data: unknown, status = 200, more: Readonly<Record<string, unknown>> = {}): Reply {
  return {
    status,
    body: {
      request_id: randomUUID(),
      lease_id: '',
      renewable: false,
      lease_duration: 0,
      data,
      wrap_info: null,
      warnings: null,
      auth: null,
      ...more,
    },
  };
}

/** Returns an error response in Vault's format. */
export function refuse(status: number, ...errors: readonly string[]): Reply {
  return { status, body: { errors } };
}

/** One error as Go's multierror prints it. */
export function multiError(error: string): string {
  return `1 error occurred:\n\t* ${error}\n\n`;
}

/**
 * The response when a policy denies a request. OpenBao 2.4 wraps this error in a multierror, but not `unknownToken`.
 */
export function deniedByPolicy(): Reply {
  return refuse(403, multiError('permission denied'));
}

/** The answer if the token is unknown or has expired. */
export function unknownToken(): Reply {
  return refuse(403, 'permission denied');
}

export const noContent: Reply = { status: 204 };
export const notFound: Reply = { status: 404, body: { errors: [] } };
/** A PATCH of a missing path gets no body at all. */
export const emptyNotFound: Reply = { status: 404 };

/** RFC 3339 without fractions, as OpenBao 2.4 writes times. */
export function timeOf(milliseconds: number): string {
  return `${new Date(milliseconds).toISOString().slice(0, 19)}Z`;
}
