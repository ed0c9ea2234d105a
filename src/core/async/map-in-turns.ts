/** Maps a long list without blocking the event loop, which has to acknowledge commands and answer pings meanwhile. */

import type { Call } from './call.ts';

/** The slowest work, finding a key's next step, takes about 20 ms for this many. */
const itemsPerTurn = 100;

/** A short list takes no extra turn. Throws if the call is aborted between two turns. */
export async function mapInTurns<Item, Result>(
  items: Iterable<Item>,
  { signal }: Pick<Call, 'signal'>,
  map: (item: Item) => Result,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (const item of items) {
    if (results.length > 0 && results.length % itemsPerTurn === 0) {
      await new Promise((resolve) => setImmediate(resolve));
      signal.throwIfAborted();
    }
    results.push(map(item));
  }
  return results;
}
