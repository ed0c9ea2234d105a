/* Generated values differ if their kinds of character do, and not by chance. */
import { expect, test } from 'vitest';
import { describeGenerated, revealingLength } from './values.ts';

test.each([
  ['xY3z', 'xY@z'],
  ['xY3z', 'ab12'],
  ['xY@z', 'xY@\n'],
  ['xY'.repeat(revealingLength), 'x-'.repeat(revealingLength)],
])('tells two alphabets apart (%#)', (one, other) => {
  expect(describeGenerated(one)).not.toBe(describeGenerated(other));
});

test.each([
  ['xY3z', 'xY-z'],
  ['xY3=', 'x+/='],
])('%s and %s may be from the same alphabet', (one, other) => {
  expect(describeGenerated(one)).toBe(describeGenerated(other));
});
