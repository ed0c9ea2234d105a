/* Packing a sample loses nothing. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { expandSample, packSample } from './support/shared-parts.ts';

test('a sample expands to the same JSON, and has each repeated part once', async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), fc.jsonValue(), (first, second) => {
      const long = 'x'.repeat(100);
      const inner = [first, long];
      const outer = { second, inner };
      const sample = { outer, list: [inner, outer, first], second };
      const stored = JSON.stringify(packSample(sample));
      expect(stored.split(long)).toHaveLength(2);
      expect(JSON.stringify(expandSample(JSON.parse(stored)))).toBe(JSON.stringify(sample));
    }),
  );
});

test('a plain sample is read as it is', () => {
  expect(expandSample({ entry: { $part: 0 } })).toEqual({ entry: { $part: 0 } });
});
