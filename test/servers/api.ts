import { setTimeout as wait } from 'node:timers/promises';
import { Agent, request } from 'undici';

export interface Answer {
  readonly status: number;
  /** Parsed JSON, else the text. */
  readonly body: any;
}

export type PatchType = 'merge' | 'strategic' | 'json' | 'apply';

const contentTypes: Record<PatchType, string> = {
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  json: 'application/json-patch+json',
  apply: 'application/apply-patch+yaml',
};

/** Bare HTTP calls to an API server: what is sent is what the test says, and every status is an answer. */
export interface Api {
  call(method: string, path: string, body?: unknown, headers?: Record<string, string>): Promise<Answer>;
  patch(type: PatchType, path: string, body: unknown): Promise<Answer>;
  /** The answer's body. Throws, with what the server said, when the status is not 2xx. */
  need(method: string, path: string, body?: unknown): Promise<Answer['body']>;
  /**
   * Passes on each object of a collection, and each later version of it, one at a time. Starts over when the watch ends or
   * `onObject` throws. Returns a function that ends it.
   */
  watch(path: string, onObject: (object: Answer['body']) => Promise<void> | void): () => Promise<void>;
  close(): Promise<void>;
}

/** Calls an API server with one bearer token. */
export function openApi({ url, ca, token }: { url: string; ca: string; token: string }): Api {
  const dispatcher = new Agent({ connect: { ca } });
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
        const { body } = await request(`${url}${path}?watch=true`, {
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

/** The events of a watch: a line of JSON each. */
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
