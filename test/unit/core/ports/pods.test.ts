import { expect, test } from 'vitest';
import { startedAfter } from '../../../../src/core/ports/pods.ts';

test.each([
  [4_999, 'yes'],
  [5_000, 'unknown'],
  [5_999, 'unknown'],
  [6_000, 'no'],
])('a start that is reported as second 5 is after %i ms: %s', (time, answer) => {
  expect(startedAfter(5_000, time)).toBe(answer);
});
