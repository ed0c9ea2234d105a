import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { walkMount } from '../../../../src/keys/catalog/walk-mount.ts';
import { fault } from '../../../support/fake-vault.ts';

const many = (length: number, end = '') => Array.from({ length }, (_, index) => `n${index}${end}`);

test.each([
  ['endless depth', () => ['a', 'b/'], { paths: 10, requests: 10, gap: 'too-large' }],
  ['many folders', (at) => (at ? ['a'] : many(600, '/')), { paths: 499, requests: 500, gap: 'too-large' }],
  ['many names', () => many(20_001), { paths: 20_000, requests: 1, gap: 'too-large' }],
  [
    'a denied folder',
    (at) => ({ '': ['a/', 'b/'], b: ['c'] })[at] ?? Promise.reject(fault('vault-denied')),
    { paths: 1, requests: 3, gap: 'list-denied' },
  ],
])('a mount with %s is listed in part, with a gap', async (_what, names, expected) => {
  const [list, onGap] = [vi.fn(async (at) => names(at)), vi.fn()];
  const { length: paths } = await Array.fromAsync(walkMount({ vault: { list } }, onGap));
  expect({ paths, requests: list.mock.calls.length, gap: onGap.mock.lastCall[0] }).toEqual(expected);
});

test('lists four folders at once, and yields them in order', async () => {
  const waiting: (() => void)[] = [];
  const list = (at: string) =>
    at === '' ? Promise.resolve(many(6, '/')) : new Promise((resolve) => waiting.push(() => resolve(['a'])));
  const paths = Array.fromAsync(walkMount({ vault: { list } }, vi.fn()));
  await nextTurn();
  expect(waiting).toHaveLength(4);
  while (waiting.length > 0) {
    waiting.pop()?.();
    await nextTurn();
  }
  expect(await paths).toEqual(many(6, '/a'));
});

test('throws a folder’s error in its turn, after the earlier folders’ paths', async () => {
  const list = async (at: string) =>
    ({ '': ['a/', 'b/'], a: ['c'] })[at] ?? Promise.reject(fault('vault-sealed'));
  const paths = walkMount({ vault: { list } }, vi.fn());
  expect((await paths.next()).value).toBe('a/c');
  await expect(paths.next()).rejects.toMatchObject({ code: 'vault-sealed' });
});
