import { expect, test } from 'vitest';
import { parseExpiry } from '../../../src/core/expiry-date.ts';

const now = Date.parse('2026-12-01T10:00:00Z');

test.each([
  ['in 90 days', '2027-03-01'],
  ['Mar  1 12:00:00 2027 GMT', '2027-03-01'],
  ['9999-12-31T23:00-05:00', '9999-12-31'],
])('%j expires on %s', (typed, date) => {
  expect(parseExpiry(typed, now)).toEqual({ date });
});

test.each(['2027-03', '1-2-3-4', '12h', 'yesterday'])('the hint for %j only offers valid values', (typed) => {
  expect(parseExpiry(typed, now)).toEqual({
    problem: expect.stringMatching(/Use YYYY-MM-DD, a lifetime such as 90d, or “never”$/),
  });
});
