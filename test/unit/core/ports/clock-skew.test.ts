import { expect, test } from 'vitest';
import { checkClock, clockSkew } from '../../../../src/core/ports/clock-skew.ts';
import { findingsFor } from '../../../../src/core/ports/doctor.ts';

const now = Date.parse('2026-11-24T12:00:00.500Z');
const cut = Date.parse('2026-11-24T12:00:00.000Z');

test.each<[what: string, theirs: number, took: number, skew: number]>([
  ['the same second', cut, 10, 0],
  ['a second that ended while it was asked', cut, 1_500, 0],
  ['a second that ended just before', cut - 1_000, 10, -501],
  ['an hour ahead', cut + 3_600_000, 10, 3_599_490],
  ['an hour behind', cut - 3_600_000, 10, -3_599_501],
])('%s', (_what, theirs, took, skew) => {
  expect(clockSkew({ server: theirs, before: now, after: now + took })).toBe(skew);
});

test.each([
  [0, 'ok', 'the clock on vault-0 is in sync with the bot’s clock'],
  [-4_000, 'ok', 'the clock on vault-0 is in sync with the bot’s clock'],
  [10_000, 'warning', 'the clock on vault-0 is 9.5 s ahead of the bot’s clock'],
  [-10_000, 'warning', 'the clock on vault-0 is 9.5 s behind the bot’s clock'],
  [300_000, 'error', 'the clock on vault-0 is 5 min ahead of the bot’s clock'],
])('%i ms apart: %s', (apart, state, what) => {
  const finding = checkClock(findingsFor('Vault'), 'vault-0', {
    server: cut + apart,
    before: now,
    after: now,
  });
  expect(finding.state).toBe(state);
  expect(finding.what).toBe(what);
  expect(finding.fix === undefined).toBe(state === 'ok');
});
