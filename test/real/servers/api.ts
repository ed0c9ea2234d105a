/** A minimal HTTP client for the Kubernetes API server. */

import { setTimeout as wait } from 'node:timers/promises';
import { Agent, request } from 'undici';

export interface Answer {
  readonly status: number;
  /** Parsed JSON, or the raw text if it isn't JSON. */
  readonly body: any;
}

export type PatchType = 'merge' | 'strategic' | 'json' | 'apply';

const contentTypes: Record<PatchType, string> = {
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  json: 'application/json-patch+json',
  apply: 'application/apply-patch+yaml',
};

/** Sends exactly what the test specifies. `call` and `patch` return error statuses instead of throwing. */
export interface Api {
  call(method: string, path: string, body?: unknown, headers?: Record<string, string>): Promise<Answer>;
  patch(type: PatchType, path: string, body: unknown): Promise<Answer>;
  /** Returns the response body. Throws with the server's message if the status is not 2xx. */
  need(method: string, path: string, body?: unknown): Promise<Answer['body']>;
  /**
   * Calls `onObject` for each object in a collection and for each later change, one at a time. Restarts the watch
   * when it ends or `onObject` throws. Returns a function that stops it.
   */
  watch(path: string, onObject: (object: Answer['body']) => Promise<void> | void): () => Promise<void>;
  close(): Promise<void>;
}

/** Calls an API server with one bearer token. */
export function openApi({ url, ca, token }: { url: string; ca: string; token: string }): Api {
  // Use HTTP/1.1, as the bot does. Go closes an HTTP/2 connection if the client stalls for two seconds after opening it.
  const dispatcher = new Agent({ allowH2: false, connect: { ca } });
  const closed = new AbortController();
  const call: Api['call'] = async (method, path, body, headers) => {
    const answer = await request(`${url}${path}`, {
      method,
      dispatcher,
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json', ...headers },
      body: JSON.stringify(body),
    });
    return { status: answer.statusCode, body: parse(await answer.body.text()) };
  };
  return {
    call,
    patch: (type, path, body) => call('PATCH', path, body, { 'content-type': contentTypes[type] }),
    async need(method, path, body) {
      const answer = await call(method, path, body);
      if (answer.status >= 200 && answer.status < 300) return answer.body;
      throw new Error(`${method} ${path}: ${answer.status} ${answer.body?.message ?? String(answer.body)}`);
    },
    watch(path, onObject) {
      const stop = new AbortController();
      const signal = AbortSignal.any([stop.signal, closed.signal]);
      const follow = async (): Promise<void> => {
        const headers = { authorization: `Bearer ${token}` };
        // Without a resourceVersion, the API server waits for its cache to catch up with etcd. etcd 3.4 doesn't report
        // progress for an idle resource, so that wait would time out until the resource changes.
        const { body } = await request(`${url}${path}?watch=true&resourceVersion=0`, {
          dispatcher,
          headers,
          signal,
          bodyTimeout: 0,
        });
        for await (const { type, object } of watchEvents(body))
          if (type === 'ADDED' || type === 'MODIFIED') await onObject(object);
      };
      const watching = (async () => {
        while (!signal.aborted) {
          await follow().catch(() => undefined);
          await wait(100, undefined, { signal }).catch(() => undefined);
        }
      })();
      return () => {
        stop.abort();
        return watching;
      };
    },
    close() {
      closed.abort();
      return dispatcher.close();
    },
  };
}

/** Parses a watch stream, which has one JSON event per line. */
export async function* watchEvents(
  body: AsyncIterable<Buffer>,
): AsyncGenerator<{ readonly type: string; readonly object: Answer['body'] }> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of body) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) yield JSON.parse(line);
  }
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
