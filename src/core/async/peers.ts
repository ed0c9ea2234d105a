/** Lets tasks that run at the same time wait for each other before a verdict, so that one list serves them all. */

import type { Clock } from '../clock.ts';
import type { Call } from './call.ts';
import { untilAborted, waitAtMost } from './promises.ts';
import { ReadSet } from './read-set.ts';

/** A slow app mustn't hold up the verdicts on the others. */
const maxWaitMs = 2_000;

/** Like `Promise.allSettled`. Each task puts `awaitPeers` into its call, where `withFreshReads` finds it. */
export function settleAsPeers<Item, T>(
  clock: Clock,
  items: readonly Item[],
  task: (item: Item, awaitPeers: NonNullable<Call['awaitPeers']>) => Promise<T>,
): Promise<PromiseSettledResult<T>[]> {
  let running = items.length;
  let waiting = 0;
  let group = Promise.withResolvers<ReadSet>();
  // A group reads nothing until it is closed, so every read is newer than the arrival of its last member.
  function closeGroup(): void {
    group.resolve(new ReadSet());
    group = Promise.withResolvers();
    waiting = 0;
  }
  async function awaitPeers(signal: AbortSignal): Promise<ReadSet> {
    const own = group;
    waiting += 1;
    if (waiting >= running) closeGroup();
    else await waitAtMost(clock, maxWaitMs, untilAborted(own.promise, signal));
    if (own === group) closeGroup();
    return own.promise;
  }
  return Promise.allSettled(
    items.map((item) =>
      task(item, awaitPeers).finally(() => {
        running -= 1;
        if (waiting >= running) closeGroup();
      }),
    ),
  );
}
