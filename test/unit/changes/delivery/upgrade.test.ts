import { expect, test } from 'vitest';
import { z } from 'zod';
import {
  ConsumerProgress,
  deliveryFields,
  OtherHolder,
  ReaderProgress,
} from '../../../../src/changes/delivery/state.ts';
import { describeReason } from '../../../../src/core/reasons/reason.ts';
import { toStored } from '../../../../src/engine/records/stored-names.ts';
import { hasUnknownFields, parseStored } from '../../../../src/engine/records/unknown-fields.ts';

const reader = { namespace: 'media', name: 'jellyfin', state: 'skipped' };

const skipped = { code: 'sync-skipped', cause: { code: 'not-permitted', namespace: 'media' } } as const;

const words = { code: 'stored-text', text: 'it failed' };

test.each([
  ['its words, if it has no code', { why: 'it failed' }, words],
  ['its words, if a later release added the code', { reason: { code: 'future' }, why: 'it failed' }, words],
  ['its code, if another release worded it differently', { reason: skipped, why: 'it failed' }, skipped],
  ['its code, if it has no words', { reason: skipped }, skipped],
  ['its code, without a parameter that is gone', { reason: { ...skipped, gone: 1 } }, skipped],
])('a stored holder is read with %s', (_, stored, reason) => {
  expect(parseStored(ReaderProgress, { ...reader, ...stored })).toEqual({ ...reader, reason });
});

test('the words that 0.10.0 needs are written, and aren’t kept as an unknown field', () => {
  const stored = toStored(ReaderProgress, { ...reader, reason: skipped });
  expect(stored).toEqual({ ...reader, reason: skipped, why: describeReason(skipped) });
  expect(hasUnknownFields(ReaderProgress, stored)).toBe(false);
});

test('the words of another holder are a sentence', () => {
  expect(toStored(OtherHolder, { reason: words })).toHaveProperty('why', 'It failed.');
});

test('a settling workload is written with the field that 0.10.0 requires', () => {
  const stored = toStored(ConsumerProgress, { reason: { code: 'settling', seconds: 30 } });
  expect(stored.reason).toHaveProperty('isProbed', false);
});

test.each(['readers', 'checkedReaders'])('an unverifiable ExternalSecret is read from `%s`', (field) => {
  const schema = z.strictObject({ readers: deliveryFields.readers });
  expect(parseStored(schema, { [field]: [{ ...reader, state: 'unprovable' }] })).toEqual({
    readers: [{ ...reader, state: 'unverifiable' }],
  });
});
