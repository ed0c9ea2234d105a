import { expect, test } from 'vitest';
import { isTimeZone, isWithin } from '../../../src/core/time.ts';

test.each([
  [22, 7, ['22', '23', '00', '06'], ['07', '12', '21']],
  [2, 5, ['02', '04'], ['01', '05']],
  [20, 24, ['20', '23'], ['00', '19']],
])('from %i to %i o’clock', (from, to, inside, outside) => {
  const isIn = (hour: string, zone: string, offset: string): boolean =>
    isWithin(Date.parse(`2026-11-23T${hour}:30:00${offset}`), { from, to, zone });
  for (const [zone, offset] of [
    ['UTC', 'Z'],
    ['Europe/Berlin', '+01:00'],
  ] as const) {
    expect(inside.map((hour) => isIn(hour, zone, offset))).not.toContain(false);
    expect(outside.map((hour) => isIn(hour, zone, offset))).not.toContain(true);
  }
});

test('accepts only time zones that the runtime knows', () => {
  expect(['UTC', 'Europe/Berlin', 'Mars/Olympus', ''].map(isTimeZone)).toEqual([true, true, false, false]);
});
