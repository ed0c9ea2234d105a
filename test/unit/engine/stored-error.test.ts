import { expect, test } from 'vitest';
import { ChatelaineError } from '../../../src/core/errors.ts';
import { parseStored } from '../../../src/engine/records/unknown-fields.ts';
import { StoredError, toStoredError } from '../../../src/engine/stored-error.ts';

const common = { code: 'vault-conflict', state: 'Nothing changed.', next: 'Try again.' } as const;
const details = { ...common, activity: 'writing kv/media/plex', problem: 'version conflict' };
const stored = { ...common, doing: 'writing kv/media/plex', wrong: 'version conflict' };

test('an error is stored without its other fields', () => {
  expect(toStoredError(new ChatelaineError({ ...details, status: 400 }))).toEqual(details);
});

test('an error is read under its older names', () => {
  expect(parseStored(StoredError, stored)).toEqual(details);
});
