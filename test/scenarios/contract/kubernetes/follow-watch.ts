import { type Dispatcher, request } from 'undici';
import { watchEvents } from '../../../real/servers/api.ts';

export interface Watching {
  /** The events received so far. */
  readonly events: readonly unknown[];
  /** Whether the server has ended it. */
  ended(): boolean;
  stop(): void;
}

/** Opens a watch and reads it in the background. Throws if the status is not 200. */
export async function followWatch(
  url: string,
  { dispatcher, headers }: { readonly dispatcher: Dispatcher; readonly headers: Record<string, string> },
): Promise<Watching> {
  const stop = new AbortController();
  const { statusCode, body } = await request(url, { dispatcher, headers, signal: stop.signal });
  if (statusCode !== 200) throw new Error(`${url}: ${statusCode} ${await body.text()}`);
  const events: unknown[] = [];
  let ended = false;
  const read = async (): Promise<void> => {
    for await (const event of watchEvents(body)) events.push(event);
    ended = true;
  };
  read().catch(() => undefined);
  return { events, ended: () => ended, stop: () => stop.abort() };
}
