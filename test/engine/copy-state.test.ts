import { expect, test } from 'vitest';
import { copyState } from '../../src/engine/copy-state.ts';

test.each([1, 1_000])('a copy with a list of %i items is equal, and can be changed safely', (length) => {
  const build = () => ({ scope: 'media', items: Array.from({ length }, () => ({ state: 'waiting' })) });
  const state = build();
  const copy = copyState(state) as typeof state;
  expect({ ...copy }).toEqual(state);
  for (const item of copy.items) item.state = 'rotated';
  expect(copy.items[0]).toEqual({ state: 'rotated' });
  expect(state).toEqual(build());
});
