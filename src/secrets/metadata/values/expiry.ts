/** Reads and writes the expiry date of a key's current value. */

import type { KeyName } from '../../../core/names/names.ts';
import type { MetadataPatch } from '../lists.ts';
import {
  readValueRecords,
  stateOfValue,
  type Versioned,
  valueRecordsPatch,
  withCurrentFacts,
} from './records.ts';

/** Returns undefined if no date is recorded, or if the key may have changed since. */
export function readExpiry(metadata: Versioned, key: string): string | undefined {
  return readValueRecords(metadata).find(
    (each) => each.key === key && stateOfValue(metadata, each) === 'current',
  )?.expires;
}

/** Sets the date, or removes it if `expires` is undefined. Throws limit-reached. */
export function expiryPatch(
  metadata: Versioned,
  keys: readonly KeyName[],
  expires: string | undefined,
): MetadataPatch {
  const records = withCurrentFacts(metadata, keys, { expires }).map((each) =>
    keys.includes(each.key) && stateOfValue(metadata, each) === 'uncertain'
      ? { ...each, expires: undefined }
      : each,
  );
  return valueRecordsPatch(metadata.custom, records);
}
