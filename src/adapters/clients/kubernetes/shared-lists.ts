/** Lets concurrent callers share one request for the same list, without ever giving them outdated data. */

import type { Call } from '../../../core/async/call.ts';
import { untilAborted, waitAtMost } from '../../../core/async/promises.ts';
import { reuseRead } from '../../../core/async/shared-reads.ts';
import type { Clock } from '../../../core/clock.ts';
import type { KubernetesApi } from './api.ts';
import { pathOf } from './resources.ts';

/**
 * The longest that a list request waits for an identical one to finish, so that one hanging request doesn't block the
 * others.
 */
const maxQueueMs = 200;

/**
 * Wraps the API so that concurrent, identical list calls share one request. A caller never joins a request that was
 * already sent, because its response may predate the call. Callers that arrive during a request wait for it to end,
 * and then share the next one. They must not modify the shared response. Within one plan or verdict, a list is
 * only read once (core/async/shared-reads.ts).
 */
export function withSharedLists(api: KubernetesApi, clock: Clock): KubernetesApi {
  const sent = new Map<string, Promise<unknown>>();
  const queued = new Map<string, Promise<unknown>>();

  function send(key: string, fetch: () => Promise<unknown>): Promise<unknown> {
    const response = fetch();
    const ended: Promise<unknown> = Promise.allSettled([response]).finally(() => {
      if (sent.get(key) === ended) sent.delete(key);
    });
    sent.set(key, ended);
    return response;
  }

  function join(key: string, fetch: () => Promise<unknown>): Promise<unknown> {
    const waiting = queued.get(key);
    if (waiting !== undefined) return waiting;
    const current = sent.get(key);
    if (current === undefined) return send(key, fetch);
    const next = waitAtMost(clock, maxQueueMs, current).then(() => {
      queued.delete(key);
      return send(key, fetch);
    });
    queued.set(key, next);
    return next;
  }

  return {
    ...api,
    async get(where, activity, call, query) {
      if (where.name !== undefined || call.signal.aborted) return api.get(where, activity, call, query);
      const key = JSON.stringify([pathOf(where), query, call.isDeciding]);
      return reuseRead(call, [api, key], (own) => {
        // Send the shared request without this caller's abort signal, so that one caller's deadline doesn't fail the
        // others. The request still has its own timeout, which is longer for a decision.
        const shared: Call = { ...own, signal: new AbortController().signal };
        return untilAborted(
          join(key, () => api.get(where, activity, shared, query)),
          own.signal,
        );
      });
    },
  };
}
