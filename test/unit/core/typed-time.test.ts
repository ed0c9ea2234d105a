import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { dayMs } from '../../../src/core/time.ts';
import { parseTypedDuration, parseTypedTime, resolveTypedTime } from '../../../src/core/typed-time.ts';

const hour = 3_600_000;
const now = Date.parse('2026-12-25T10:00:00Z');

test.each([
  ['90d', 90 * dayMs],
  ['90D', 90 * dayMs],
  ['90 days', 90 * dayMs],
  ['2160h', 90 * dayMs],
  ['12w', 84 * dayMs],
  ['1y', 365 * dayMs],
  ['weekly', 7 * dayMs],
  ['1h30m', 1.5 * hour],
  ['1H30M', 1.5 * hour],
  ['1.5h', 1.5 * hour],
  ['1 hour and 30 minutes', 1.5 * hour],
  [' 2 Hours ', 2 * hour],
  ['1d12h', 36 * hour],
  ['500ms', 500],
])('%j is a duration', (text, ms) => {
  expect(parseTypedDuration(text)).toEqual({ ms });
});

test.each([
  ['3mo', 'a month has 28 to 31 days'],
  ['monthly', 'a month has 28 to 31 days'],
  ['3M', 'minutes or months'],
  ['90', 'no unit'],
  ['1,500h', 'decimals or thousands'],
  ['0d', 'longer than zero'],
  ['-1h', 'longer than zero'],
  ['1h30', 'not a valid duration'],
  ['1h and', 'not a valid duration'],
  ['soon', 'not a valid duration'],
  ['', 'not a valid duration'],
])('%j is refused: %s', (text, reason) => {
  expect(parseTypedDuration(text)).toEqual({ problem: expect.stringContaining(reason) });
});

test.each([
  ['2026-12-01', '2026-12-01T00:00:00.000Z'],
  ['2026/12/1', '2026-12-01T00:00:00.000Z'],
  ['2026-12-01T14:00:05.123Z', '2026-12-01T14:00:05.123Z'],
  ['2026-12-01 9:00 UTC', '2026-12-01T09:00:00.000Z'],
  ['2026-12-01T00:30+01:00', '2026-11-30T23:30:00.000Z'],
  ['1 March 2027', '2027-03-01T00:00:00.000Z'],
  ['Mar 1 2027', '2027-03-01T00:00:00.000Z'],
  ['Sept. 2nd, 2027', '2027-09-02T00:00:00.000Z'],
  ['01-Mar-2027', '2027-03-01T00:00:00.000Z'],
  ['Mon, 01 Mar 2027 12:30:00 GMT', '2027-03-01T12:30:00.000Z'],
  ['notAfter=Mar  1 12:30:00 2027 GMT', '2027-03-01T12:30:00.000Z'],
  ['31/03/2027', '2027-03-31T00:00:00.000Z'],
  ['3/31/2027', '2027-03-31T00:00:00.000Z'],
  ['5.5.2027', '2027-05-05T00:00:00.000Z'],
  ['today', '2026-12-25T00:00:00.000Z'],
  ['Yesterday', '2026-12-24T00:00:00.000Z'],
  ['2 days ago', '2026-12-23T10:00:00.000Z'],
  ['99999999999999y', '1970-01-01T00:00:00.000Z'],
])('%j is the time %s', (text, time) => {
  expect(new Date(resolveTypedTime(text, now)).toISOString()).toBe(time);
});

test.each([
  ['01/02/2026', 'the day or the month'],
  ['1.2.26', 'the day or the month'],
  ['31/03/27', 'ambiguous'],
  ['31/13/2027', 'not a valid calendar date'],
  ['31 April 2027', 'not a valid calendar date'],
  ['1 Smarch 2027', 'not a valid duration or date'],
  ['2026-12-01 14:00', 'no time zone'],
  ['2026-02-30', 'not a valid calendar date'],
  ['2026-13-01', 'not a valid calendar date'],
  ['2 months ago', 'a month has'],
  ['last Christmas', 'not a valid duration or date'],
])('the time %j is refused: %s', (text, reason) => {
  expect(parseTypedTime(text)).toEqual({ problem: expect.stringContaining(reason) });
});

test('every spelling of a duration adds up to the same length', async () => {
  const unit = fc.constantFrom(
    ...Object.entries({
      m: 60_000,
      Minutes: 60_000,
      h: hour,
      hrs: hour,
      D: dayMs,
      days: dayMs,
      w: 7 * dayMs,
    }),
  );
  const part = fc.tuple(fc.integer({ min: 1, max: 999 }), fc.constantFrom('', ' '), unit);
  const parts = fc.array(part, { minLength: 1, maxLength: 3 });
  const property = fc.property(parts, fc.constantFrom('', ' ', ', ', ' and '), (all, separator) => {
    const text = all.map(([amount, space, [name]]) => `${amount}${space}${name}`).join(separator);
    const ms = all.reduce((sum, [amount, , [, length]]) => sum + amount * length, 0);
    expect(parseTypedDuration(text)).toEqual({ ms });
  });
  await fc.assert(property, { seed: 27, numRuns: 500 });
});

test('any text is either refused or a valid time', async () => {
  const piece = fc.constantFrom(
    '2026',
    '12',
    '31',
    '9',
    '-',
    '/',
    ':',
    '.',
    'T',
    'Z',
    '+',
    ' ',
    'h',
    'y',
    'ago',
  );
  const property = fc.property(fc.string({ unit: piece, maxLength: 14 }), (text) => {
    const time = parseTypedTime(text);
    expect('problem' in time || !Number.isNaN(new Date(time.resolve(now)).getTime())).toBe(true);
  });
  await fc.assert(property, { seed: 27, numRuns: 2000 });
});
