/** The subset of `fetch` that the Slack clients use. */

import { type Dispatcher, getGlobalDispatcher } from 'undici';
import type { Fetch } from './client.ts';

/**
 * Sends a request over the same connections as Node's `fetch`, without loading Node's own copy of undici or creating
 * web streams. It never follows a redirect. Like `fetch`, it reports a connection error as the `cause` of a TypeError.
 */
export const lightFetch: Fetch = (url, init) => send(getGlobalDispatcher(), url, init);

/** Like `lightFetch`, over the given connections. */
export function createLightFetch(pool: Dispatcher): Fetch {
  return (url, init) => send(pool, url, init);
}

async function send(
  pool: Dispatcher,
  url: string | URL,
  { method = 'GET', headers, body, signal }: Parameters<Fetch>[1] = {},
): ReturnType<Fetch> {
  if (typeof body === 'object') throw new TypeError('file uploads are not supported');
  const { origin, pathname, search, href } = new URL(url);
  // For the reason why HTTP/2 is off, see src/adapters/clients/pool.ts.
  const request = { origin, path: pathname + search, method, headers, body, signal, allowH2: false };
  const response = await pool.request(request).catch((cause: unknown) => {
    throw new TypeError('fetch failed', { cause });
  });
  // Always read the body, so that the connection can be reused. If reading fails, the error is only thrown to a
  // caller that asks for the body.
  const content = response.body.arrayBuffer();
  content.catch(() => undefined);
  const text = async (): Promise<string> => Buffer.from(await content).toString();
  const status = response.statusCode;
  return {
    ok: status >= 200 && status < 300,
    status,
    statusText: '',
    url: href,
    headers: toHeaders(response.headers),
    arrayBuffer: () => content,
    text,
    json: async () => JSON.parse(await text()) as unknown,
  };
}

function toHeaders(
  received: Readonly<Record<string, string | string[] | undefined>>,
): Awaited<ReturnType<Fetch>>['headers'] {
  const headers = new Map(Object.entries(received).map(([name, value]) => [name, [value].flat().join(', ')]));
  return { get: (name) => headers.get(name.toLowerCase()) ?? null, entries: () => headers.entries() };
}
