import { expect, test } from 'vitest';
import { ChatelaineError } from '../../../src/core/errors.ts';
import { toStored } from '../../../src/engine/records/stored-names.ts';
import { parseStored } from '../../../src/engine/records/unknown-fields.ts';
import { StoredError, toStoredError } from '../../../src/engine/stored-error.ts';

const common = { code: 'vault-conflict', state: 'Nothing changed.', next: 'Try again.' } as const;
const details = { ...common, activity: 'writing kv/media/plex', problem: 'version conflict' };
const stored = { ...common, doing: 'writing kv/media/plex', wrong: 'version conflict' };

test('an error is stored with the field names of earlier releases, and no other fields', () => {
  expect(toStored(StoredError, toStoredError(new ChatelaineError({ ...details, status: 400 })))).toEqual(
    stored,
  );
});

test('a stored error is read back', () => {
  expect(parseStored(StoredError, stored)).toEqual(details);
});
