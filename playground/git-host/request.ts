/** Request and response helpers for the routes of the mock GitHub API. */

import type { Received, Reply } from '../http-stand-in.ts';
import type { GitHostState, GitHostToken, Permission } from './state.ts';

/** An authenticated request to a path under `/repos/owner/name`. */
export interface GitHostRequest {
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly body: Readonly<Record<string, unknown>>;
  readonly who: GitHostToken;
}

export interface Route {
  readonly method: string;
  readonly path: RegExp;
  /** The write permission that the token needs. Absent if read access is enough. */
  readonly needs?: Permission;
  readonly answer: (
    state: GitHostState,
    request: GitHostRequest,
    parts: readonly string[],
  ) => Promise<Reply> | Reply;
}

/** Returns an error response in GitHub's format. */
export function refuse(status: number, message: string, headers?: Readonly<Record<string, string>>): Reply {
  return {
    status,
    body: { message, documentation_url: 'https://docs.github.com/rest', status: String(status) },
    headers,
  };
}

export const notFound: Reply = refuse(404, 'Not Found');

export const notInPlan: Reply = refuse(
  403,
  'Upgrade to GitHub Pro or make this repository public to enable this feature.',
);

/** Parses a request body. Returns undefined if it isn't a JSON object. */
export function readBody({ body }: Received): Readonly<Record<string, unknown>> | undefined {
  if (body === '') return {};
  try {
    const parsed = JSON.parse(body) as unknown;
    return typeof parsed === 'object' && parsed !== null && !Array.isArray(parsed)
      ? (parsed as Readonly<Record<string, unknown>>)
      : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a string field of a body, or '' if the field isn't a string. */
export function textOf(body: Readonly<Record<string, unknown>>, key: string): string {
  const value = body[key];
  return typeof value === 'string' ? value : '';
}

/** Returns the page of a list that the query selects. */
export function pageOf<Entry>(all: readonly Entry[], query: URLSearchParams): readonly Entry[] {
  const size = Math.min(Number(query.get('per_page') ?? '30') || 30, 100);
  const page = Math.max(Number(query.get('page') ?? '1') || 1, 1);
  return all.slice((page - 1) * size, page * size);
}

/** Formats a time as GitHub does, in whole seconds. */
export function time(milliseconds: number): string {
  return `${new Date(milliseconds).toISOString().slice(0, 19)}Z`;
}
