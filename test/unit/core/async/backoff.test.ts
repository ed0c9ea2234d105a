import { expect, test } from 'vitest';
import { backoff } from '../../../../src/core/async/backoff.ts';

test('doubles the delay up to the limit', () => {
  const delays = [0, 1, 2, 3, 4, 5000].map((retry) => backoff({ initialMs: 500, maxMs: 5_000 }, retry));
  expect(delays).toEqual([500, 1_000, 2_000, 4_000, 5_000, 5_000]);
});

test('grows by another factor, without a limit', () => {
  expect([0, 1, 2].map((retry) => backoff({ initialMs: 100, factor: 3 }, retry))).toEqual([100, 300, 900]);
});

test('applies jitter after the limit, so that pods at the limit still spread out', () => {
  const policy = { initialMs: 1_000, maxMs: 60_000, jitter: [0.75, 1.25] } as const;
  expect([0, 0.5, 1].map((random) => backoff(policy, 20, () => random))).toEqual([45_000, 60_000, 75_000]);
});
