import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { LRUCache } from 'lru-cache';
import { expect, test, vi } from 'vitest';
import { systemClock } from '../../../../src/core/clock.ts';
import { isFirstDelivery, type SlackContext } from '../../../../src/interfaces/slack/context.ts';
import { Acknowledger } from '../../../../src/interfaces/slack/receive/acknowledge.ts';
import { createSeenRequests } from '../../../../src/interfaces/slack/receive/deduplicate.ts';

test('a repeated delivery is acknowledged like the first, whose answer isn’t kept in memory', async () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  const context = {
    seenRequests: createSeenRequests(systemClock),
    acknowledgements: new LRUCache({ max: 10 }),
  } as SlackContext;
  const body = { response_action: 'errors', errors: { target: 'Not found.' } } as const;
  async function answerFirst(): Promise<WeakRef<object>> {
    const card = { state: 'info', title: '10,000 secrets' } as const;
    const acknowledger = new Acknowledger(async () => undefined);
    await isFirstDelivery(context, 'id', acknowledger);
    acknowledger.recordAnswer(card);
    await acknowledger.acknowledge(body);
    return new WeakRef(card);
  }
  const answer = await answerFirst();
  // A WeakRef keeps its target alive until the next turn of the event loop.
  await new Promise(setImmediate);
  collectGarbage();
  expect(answer.deref()).toBeUndefined();

  const send = vi.fn(async () => undefined);
  expect(await isFirstDelivery(context, 'id', new Acknowledger(send))).toBe(false);
  expect(send).toHaveBeenCalledExactlyOnceWith(body);
});
