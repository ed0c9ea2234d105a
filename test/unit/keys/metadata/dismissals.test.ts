import { expect, test } from 'vitest';
import { dismissalsPatch, readDismissals } from '../../../../src/keys/metadata/dismissals.ts';
import { withPatch } from '../../../../src/keys/metadata/lists.ts';

function storedAndRead(reason: string): string | undefined {
  const patch = dismissalsPatch({ custom: {} }, new Map([['item', { on: '2027-03-01', by: 'U1', reason }]]));
  return readDismissals({ custom: withPatch({}, patch) }).get('item')?.reason;
}

test.each([`${'🔑'.repeat(20)}${'x'.repeat(100)}`, '鍵'.repeat(120), ','.repeat(120)])(
  'a reason of 120 characters is kept whole: %#',
  (reason) => {
    expect(storedAndRead(reason)).toBe(reason);
  },
);

test('a reason that has too many bytes shows that it was cut', () => {
  expect(storedAndRead('🔑'.repeat(120))).toBe(`${'🔑'.repeat(89)}…`);
});
