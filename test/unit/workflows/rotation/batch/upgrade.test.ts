import { expect, test } from 'vitest';
import { toStored } from '../../../../../src/engine/records/stored-names.ts';
import { parseStored } from '../../../../../src/engine/records/unknown-fields.ts';
import { PathRotation } from '../../../../../src/workflows/rotation/batch/state.ts';
import { explainItem } from '../../../../../src/workflows/rotation/kinds/batch-reasons.ts';

const item = { target: 'media/jellyfin', path: 'media/jellyfin', properties: ['api-key'], state: 'failed' };

const codes = [{ code: 'refused', text: 'It is shared.' }, { code: 'old-versions-readable' }];

const words = 'It is shared. The old versions are still readable.';

test('an item is also written in words', () => {
  expect(toStored(PathRotation, { ...item, reasons: codes })).toHaveProperty('why', words);
});

test.each([
  ['its codes, if another release worded them differently', codes, words],
  ['its words, if it has no codes', undefined, 'Other words.'],
  ['its words, if a later release added a code', [...codes, { code: 'future' }], 'Other words.'],
])('explains an item with %s', (_, reasons, expected) => {
  expect(explainItem(parseStored(PathRotation, { ...item, reasons, why: 'Other words.' }))).toBe(expected);
});
