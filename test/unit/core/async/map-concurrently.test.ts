import { expect, test } from 'vitest';
import { mapConcurrently } from '../../../../src/core/async/map-concurrently.ts';

test('starts only as many items as allowed, and returns the results in order', async () => {
  const answers = Array.from({ length: 3 }, () => Promise.withResolvers<string>());
  let started = 0;
  const results = mapConcurrently(answers, 2, ({ promise }) => {
    started += 1;
    return promise;
  });
  expect(started).toBe(2);
  for (const index of [2, 1, 0]) answers[index]?.resolve(`result ${index}`);
  expect(await results).toEqual(['result 0', 'result 1', 'result 2']);
});

test('rejects with the error of an item', async () => {
  await expect(mapConcurrently([1, 2], 2, () => Promise.reject(new Error('failed')))).rejects.toThrow(
    'failed',
  );
});
