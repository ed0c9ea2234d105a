/** Lists objects page by page. */

import { setImmediate } from 'node:timers/promises';
import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { isKnownError } from '../../../core/errors.ts';
import { type KubernetesApi, undefinedIfMissing } from './api.ts';
import { type RequestSummary, unexpectedResponse } from './errors.ts';
import type { Send } from './request.ts';
import { describeResource, pathOf, type ResourceKind } from './resources.ts';

/** All objects of a kind. Undefined if the cluster doesn't have the kind. */
export async function listIfInstalled<T>(
  send: Send,
  kind: ResourceKind,
  read: (object: unknown) => T | undefined,
  call: Call,
): Promise<readonly T[] | undefined> {
  return (await undefinedIfMissing(listAll(send, kind, read, call)))?.items;
}

const Page = z.object({
  metadata: z.object({ resourceVersion: z.string().catch(''), continue: z.string().optional() }),
  items: z.array(z.unknown()).nullish(),
});

/**
 * Lists all objects of a kind. Each is reduced as soon as its page arrives, so that ten thousand full objects are
 * never in memory. Throws the errors of `send`, including when the list expires between two pages.
 */
export async function listAll<T>(
  send: Send,
  kind: ResourceKind,
  read: (object: unknown) => T | undefined,
  call: Call,
): Promise<{ readonly resourceVersion: string; readonly items: T[] }> {
  const where = { kind };
  const request: RequestSummary = { verb: 'list', where, activity: `listing ${describeResource(where)}` };
  const items: T[] = [];
  let resourceVersion = '';
  const fetch: FetchPage = (query) =>
    send({ ...request, method: 'GET', path: pathOf(where), query, timeoutMs: 30_000 }, call);
  for await (const page of listPages(request, fetch)) {
    resourceVersion = page.metadata.resourceVersion;
    for (const object of page.items ?? []) {
      const item = read(object);
      if (item !== undefined) items.push(item);
    }
  }
  return { resourceVersion, items };
}

export async function listInNamespace(
  api: KubernetesApi,
  where: { readonly kind: ResourceKind; readonly namespace: string },
  call: Call,
): Promise<readonly unknown[]> {
  const activity = `listing the ${where.kind}s in ${where.namespace}`;
  const objects: unknown[] = [];
  const pages = listPages({ verb: 'list', where, activity }, (query) =>
    api.get(where, activity, call, query),
  );
  for await (const { items } of pages) objects.push(...(items ?? []));
  return objects;
}

type FetchPage = (query: Readonly<Record<string, string>>) => Promise<unknown>;

/** Yields a list page by page. Throws the errors of `fetch`. */
export async function* listPages(
  request: RequestSummary,
  fetch: FetchPage,
): AsyncGenerator<z.infer<typeof Page>> {
  for (let pending = fetchPage(fetch, 500, undefined); ;) {
    const { answer, limit } = await pending;
    const page = Page.safeParse(answer);
    if (!page.success) throw unexpectedResponse(request);
    const next = page.data.metadata.continue;
    if (next) {
      // Request the next page now, so that the API server prepares it while the caller processes this one.
      pending = fetchPage(fetch, limit, next);
      // Prevent an unhandled rejection if the caller stops before the next page. Otherwise, the error is still thrown
      // where `pending` is awaited.
      pending.catch(() => undefined);
      // Let that request go out before the caller blocks the event loop. undici takes two turns to reuse a socket.
      for (let turn = 0; turn < 3; turn += 1) await setImmediate();
    }
    yield page.data;
    if (!next) return;
  }
}

/**
 * Fetches one page, and retries with fewer objects per page if the response can't be read. Threat: anyone who can
 * create very large objects could push a page over the size limit for responses, and so hide all other objects from
 * the bot.
 */
async function fetchPage(
  fetch: FetchPage,
  limit: number,
  next: string | undefined,
): Promise<{ readonly answer: unknown; readonly limit: number }> {
  try {
    const query = { limit: String(limit), ...(next === undefined ? {} : { continue: next }) };
    return { answer: await fetch(query), limit };
  } catch (error) {
    // An error with an HTTP status is a refusal, which a smaller page won't fix.
    if (limit === 1 || !isKnownError(error, 'kubernetes-unexpected') || error.status !== undefined)
      throw error;
    return fetchPage(fetch, Math.ceil(limit / 10), next);
  }
}
