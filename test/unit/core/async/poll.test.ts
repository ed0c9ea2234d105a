import { describe, expect, test, vi } from 'vitest';
import { poll, pollUntilDeadline, waitUntil } from '../../../../src/core/async/poll.ts';
import type { Clock } from '../../../../src/core/clock.ts';
import { ChatelaineError, type ErrorCode } from '../../../../src/core/errors.ts';

const errorWith = (code: ErrorCode) =>
  new ChatelaineError({ code, activity: '', problem: '', state: '', next: '' });

/** The clock's pauses take no real time. With `abortReason`, the call is aborted during the second pause. */
function setUp(abortReason?: Error) {
  const controller = new AbortController();
  const pauses: number[] = [];
  const elapsed = () => pauses.reduce((sum, pause) => sum + pause, 0);
  const clock: Clock = {
    now: elapsed,
    monotonic: elapsed,
    async sleep(milliseconds, signal) {
      pauses.push(milliseconds);
      if (pauses.length > 10) throw new Error('still polling');
      if (abortReason !== undefined && pauses.length === 2) controller.abort(abortReason);
      signal?.throwIfAborted();
    },
  };
  return { context: { clock, call: { signal: controller.signal } }, pauses };
}

describe.each([poll, pollUntilDeadline])('$name', (run) => {
  test('returns the first result, even a falsy one, and pauses only between checks', async () => {
    const { context, pauses } = setUp();
    const results = [undefined, undefined, false];
    expect(await run(context, { intervalMs: (count) => 100 + count }, () => results.shift())).toBe(false);
    expect(pauses).toEqual([100, 101]);
  });

  test('throws the error of a check', async () => {
    const error = errorWith('vault-denied');
    await expect(run(setUp().context, { intervalMs: 100 }, () => Promise.reject(error))).rejects.toBe(error);
  });

  test('throws when the lease is lost during a pause', async () => {
    const lost = errorWith('lease-lost');
    await expect(run(setUp(lost).context, { intervalMs: 100 }, () => undefined)).rejects.toBe(lost);
  });
});

test.each([
  { timeoutMs: 0, checks: 1 },
  { timeoutMs: 200, checks: 3 },
  { timeoutMs: 250, checks: 4 },
])('poll checks once more at or after a timeout of $timeoutMs ms', async ({ timeoutMs, checks }) => {
  const check = vi.fn(() => undefined);
  expect(await poll(setUp().context, { intervalMs: 100, timeoutMs }, check)).toBeUndefined();
  expect(check).toHaveBeenCalledTimes(checks);
});

test('a passed deadline is an outcome for pollUntilDeadline, and an error for poll', async () => {
  const late = errorWith('deadline-passed');
  expect(await pollUntilDeadline(setUp(late).context, { intervalMs: 100 }, () => undefined)).toBeUndefined();
  await expect(poll(setUp(late).context, { intervalMs: 100 }, () => undefined)).rejects.toBe(late);
});

test('waitUntil keeps polling while the condition is false, and reports a timeout', async () => {
  const { context, pauses } = setUp();
  expect(await waitUntil(context, { intervalMs: 100 }, () => pauses.length === 2)).toBe(true);
  expect(await waitUntil(context, { intervalMs: 100, timeoutMs: 100 }, () => false)).toBe(false);
  expect(pauses).toHaveLength(3);
});
