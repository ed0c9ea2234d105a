import { expect, test } from 'vitest';
import { ReaderProgress } from '../../../../src/changes/delivery/state.ts';
import { describeReason, reasonOf, withClause } from '../../../../src/core/reasons/reason.ts';
import { parseStored } from '../../../../src/engine/records/unknown-fields.ts';

const reader = { namespace: 'media', name: 'jellyfin', state: 'skipped' };

const skipped = { code: 'sync-skipped', cause: { code: 'not-permitted', namespace: 'media' } } as const;

const shownReason = (stored: object) => reasonOf(parseStored(ReaderProgress, { ...reader, ...stored }));

test('a record has both the code and the words that the previous release shows', () => {
  expect(withClause(skipped).why).toBe(describeReason(skipped));
  expect(shownReason(withClause(skipped))).toEqual(skipped);
});

test.each([
  ['has no code', undefined],
  ['has a code from a later release', { code: 'future' }],
])('shows the stored words of a record that %s', (_, reason) => {
  expect(shownReason({ reason, why: 'it failed' })).toEqual({ code: 'stored-text', text: 'it failed' });
});

test('keeps the code of a record that another release worded differently', () => {
  expect(shownReason({ reason: skipped, why: 'in other words' })).toEqual(skipped);
});

test('ignores a code whose words were cleared', () => {
  expect(shownReason({ reason: skipped })).toBeUndefined();
});
