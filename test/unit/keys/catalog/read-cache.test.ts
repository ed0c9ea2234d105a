import { expect, test } from 'vitest';
import type { Call } from '../../../../src/core/async/call.ts';
import type { Clock } from '../../../../src/core/clock.ts';
import { ReadCache } from '../../../../src/keys/catalog/read-cache.ts';
import { fault } from '../../../support/fake-vault.ts';

const call: Call = { signal: new AbortController().signal, requestId: 'test' };

const paths = (amount: number) => new Map(Array.from({ length: amount }, (_, at) => [`apps/a${at}`, []]));

/** A cache over a source whose answers the test controls, on a clock that only sleeping advances. */
function open() {
  const source = {
    now: 0,
    value: 'old',
    writes: 0,
    readTimes: [] as number[],
    before: async (_path: string): Promise<void> => undefined,
  };
  const clock: Clock = {
    now: () => source.now,
    monotonic: () => source.now,
    async sleep(milliseconds) {
      const end = source.now + milliseconds;
      await new Promise((resolve) => setImmediate(resolve));
      source.now = Math.max(source.now, end);
    },
  };
  const cache = new ReadCache<string, string>({
    clock,
    writeCount: () => source.writes,
    async read([path]) {
      const { value } = source;
      source.readTimes.push(source.now);
      await source.before(path);
      return value;
    },
  });
  return { source, cache };
}

test('reads at most 500 paths a second, once for all callers', async () => {
  const { source, cache } = open();
  const answers = await Promise.all([cache.readAll(paths(1_200), call), cache.readAll(paths(1_200), call)]);
  expect(answers.map(({ found }) => found.length)).toEqual([1_200, 1_200]);
  const perSecond = Map.groupBy(source.readTimes, (at) => Math.floor(at / 1_000));
  expect([...perSecond.values()].map(({ length }) => length)).toEqual([500, 500, 200]);
});

test('answers about many paths from expired entries, gives their age, and refreshes them afterwards', async () => {
  const { source, cache } = open();
  await cache.readAll(paths(600), call);
  Object.assign(source, { now: 3_600_000, value: 'new' });
  const stale = await cache.readAll(paths(600), call);
  expect([stale.found.at(-1)?.value, stale.ageMs]).toEqual(['old', 3_600_000]);
  await expect.poll(() => source.readTimes.length).toBe(1_200);
  expect((await cache.readAll(paths(600), call)).found.at(-1)?.value).toBe('new');
  expect(source.readTimes).toHaveLength(1_200);
});

test.each([
  ['a few expired paths', 3, 60_000, undefined],
  ['a caller that is about to act', 600, 5_000, 0],
])('waits for Vault for %s', async (_name, amount, now, maxAgeMs) => {
  const { source, cache } = open();
  await cache.readAll(paths(amount), call);
  Object.assign(source, { now, value: 'new' });
  const { found } = await cache.readAll(paths(amount), call, { maxAgeMs });
  expect(new Set(found.map(({ value }) => value))).toEqual(new Set(['new']));
});

test('doesn’t trust an answer that a write overtook', async () => {
  const { source, cache } = open();
  source.before = async () => void Object.assign(source, { writes: 1, value: 'new' });
  await cache.readAll(paths(1), call);
  expect((await cache.readAll(paths(1), call)).found).toMatchObject([{ value: 'new' }]);
});

test('names the paths that it couldn’t read, or hasn’t yet', async () => {
  const { source, cache } = open();
  const slow = Promise.withResolvers<void>();
  source.before = async (path) => {
    if (path === 'apps/a0') throw fault('vault-denied', 'permission denied');
    if (path === 'apps/a1') throw fault('vault-missing');
    if (path === 'apps/a2') await slow.promise;
  };
  expect(await cache.readAll(paths(4), call, { waitMs: 100 })).toMatchObject({
    found: [{ path: 'apps/a3' }],
    checked: 2,
    unreadable: 1,
    why: 'permission denied',
    pending: 1,
    unread: new Set(['apps/a0', 'apps/a2']),
  });
  slow.resolve();
  source.before = async () => undefined;
  expect(await cache.readAll(paths(4), call)).toMatchObject({ checked: 4, unreadable: 0, pending: 0 });
});
