import { expect, test } from 'vitest';
import { ApplyDelays } from '../../../../src/adapters/deployers/apply-delays.ts';

test.each([
  ['after 20 minutes', () => 'pending', [20]],
  ['although its state keeps changing', (minute) => (minute % 2 ? 'unanswered' : 'pending'), [20]],
  ['without the time that a person took', (minute) => (minute <= 30 ? 'blocked' : 'pending'), [50]],
])('a wait is overdue %s', async (_, stateAt, expected) => {
  let minute = 0;
  const overdue = [];
  const timing = { clock: { monotonic: () => minute * 60_000 }, failureGraceMs: 8_000, pollMs: 500 };
  const delays = new ApplyDelays(timing, async ({ isOverdue, needsPerson }) => {
    if (isOverdue && needsPerson) overdue.push(minute);
  });
  for (; minute < 90; minute += 1) await delays.note({ state: stateAt(minute), what: 'it is busy' });
  expect(overdue).toEqual(expected);
});
