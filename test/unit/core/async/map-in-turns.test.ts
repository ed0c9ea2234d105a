import { expect, test } from 'vitest';
import { mapInTurns } from '../../../../src/core/async/map-in-turns.ts';

const call = { signal: new AbortController().signal };
const numbers = (length: number) => Array.from({ length }, (_, index) => index);

test.each([
  [100, 0],
  [250, 150],
])('of %i items, %i are mapped after other work has had its turn', async (length, later) => {
  let hasRun = false;
  setImmediate(() => {
    hasRun = true;
  });
  expect((await mapInTurns(numbers(length), call, () => hasRun)).filter(Boolean)).toHaveLength(later);
});

test('returns the results in order', async () => {
  expect(await mapInTurns(numbers(250), call, String)).toEqual(numbers(250).map(String));
});

test('stops if the call is aborted', async () => {
  const stop = new AbortController();
  await expect(mapInTurns(numbers(250), stop, () => stop.abort(new Error('stop')))).rejects.toThrow('stop');
});
