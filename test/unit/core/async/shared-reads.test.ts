import { expect, test } from 'vitest';
import type { Call } from '../../../../src/core/async/call.ts';
import { settleAsPeers } from '../../../../src/core/async/peers.ts';
import { reuseRead, withFreshReads, withSharedReads } from '../../../../src/core/async/shared-reads.ts';
import { errorBeforeChange } from '../../../../src/core/errors.ts';
import { fastClock } from '../../../support/fast-clock.ts';

const context = { call: { signal: new AbortController().signal, requestId: 'test' } as Call };

/** Each answer is the number of its request. */
function server() {
  let requests = 0;
  const source = {};
  return ({ call }: typeof context, name = 'pods') =>
    reuseRead(call, [source, name], async () => (requests += 1));
}

test('a plan and its parts read each thing once', async () => {
  const [read, other] = [server(), server()];
  const answers = await withSharedReads(context, async (plan) => [
    await read(plan),
    await read(plan, 'jobs'),
    await withSharedReads(plan, read),
    await other(plan, 'jobs'),
  ]);
  expect(answers).toEqual([1, 2, 1, 1]);
});

test('a call that outlives its plan shares nothing', async () => {
  const read = server();
  const ended = await withSharedReads(context, (plan) => read(plan).then(() => plan));
  expect([await read(ended), await read(ended)]).toEqual([2, 3]);
});

test('a verdict never uses an earlier read', async () => {
  const read = server();
  const answers = await withSharedReads(context, async (plan) => [
    await read(plan),
    await withFreshReads(plan, read),
  ]);
  expect(answers).toEqual([1, 2]);
});

test.each([
  ['kubernetes-unreachable', 2],
  ['kubernetes-denied', 1],
] as const)('after %s, two attempts make %i requests', async (code, expected) => {
  let requests = 0;
  const fail = async () => {
    requests += 1;
    throw errorBeforeChange({ code, activity: 'listing', problem: 'no', next: '' });
  };
  await withSharedReads(context, async ({ call }) => {
    for (const _ of [1, 2])
      await expect(reuseRead(call, ['api', 'pods'], fail)).rejects.toMatchObject({ code });
  });
  expect(requests).toBe(expected);
});

test('one caller’s deadline doesn’t fail another', async () => {
  const deadline = new AbortController();
  const hanging = Promise.withResolvers<string>();
  const ends = await withSharedReads(context, ({ call }) => {
    const first = reuseRead({ ...call, signal: deadline.signal }, ['api', 'pods'], () => hanging.promise);
    const second = reuseRead(call, ['api', 'pods'], async () => 'answer');
    deadline.abort();
    hanging.reject(deadline.signal.reason);
    return Promise.allSettled([first, second]);
  });
  expect(ends).toMatchObject([{ status: 'rejected' }, { value: 'answer' }]);
});

const asPeer = (awaitPeers: Call['awaitPeers']) => ({ call: { ...context.call, awaitPeers } });

test('peers share one read, which is sent after the last has arrived or ended', async () => {
  const events: string[] = [];
  const clock = { ...fastClock(1), sleep: () => new Promise<void>(() => undefined) };
  await settleAsPeers(clock, ['quick', 'slow', 'failing'], async (name, awaitPeers) => {
    if (name !== 'quick') await new Promise(setImmediate);
    if (name === 'failing') throw new Error('failed');
    events.push(name);
    await withFreshReads(asPeer(awaitPeers), ({ call }) =>
      reuseRead(call, ['api', 'pods'], async () => events.push('read')),
    );
  });
  expect(events).toEqual(['quick', 'slow', 'read']);
});

test('a peer that is late holds up nobody, and gets its own read', async () => {
  const read = server();
  const [hasRead, isLateDone] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const ends = await settleAsPeers(fastClock(1_000), ['quick', 'late'], async (name, awaitPeers) => {
    if (name === 'late') await hasRead.promise;
    return withFreshReads(asPeer(awaitPeers), async (verdict) => {
      const answer = await read(verdict);
      (name === 'quick' ? hasRead : isLateDone).resolve();
      await isLateDone.promise;
      return answer;
    });
  });
  expect(ends).toMatchObject([{ value: 1 }, { value: 2 }]);
});
