import { expect, test } from 'vitest';
import { copyState } from '../../../../src/engine/journal/copy-state.ts';

const build = (length: number) => ({
  scope: 'media',
  items: Array.from({ length }, () => ({ keys: ['api-key'] })),
});

test.each([1, 1_000])('a copy with a list of %i items is equal, and can’t change the state', (length) => {
  const state = build(length);
  const copy = copyState(state);
  expect({ ...copy }).toEqual(state);
  for (const item of copy.items) Reflect.set(item.keys, 0, 'token');
  copy.items.pop();
  expect(state).toEqual(build(length));
  expect(Object.isFrozen(state.items[0])).toBe(false);
});

test('the items of a long list are copied only once, and are frozen at every depth', () => {
  const first = copyState(build(1_000));
  const second = copyState({ items: first.items.with(1, { keys: [] }) });
  expect(second.items[0]).toBe(first.items[0]);
  expect(() => second.items[1]?.keys.push('token')).toThrow(TypeError);
});
