import { expect, test } from 'vitest';
import { successions } from './writes.ts';

test('after a leak, a write must wait unless some sequence of waves puts it beside the earlier one', () => {
  const names = ['a', 'b', 'c', 'd', 'e'];
  const writes = names.map((path) => ({ path, requestId: '1' }));
  const pairs = successions({ asked: [{ what: 'leaked', names }] }, writes);
  expect(pairs.map(({ write, next }) => write.path + next.path)).toEqual(['ab', 'bd', 'ce']);
});
