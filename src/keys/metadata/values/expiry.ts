/** Writes the expiry date of a key's current value. */

import type { KeyName } from '../../../core/names/names.ts';
import type { MetadataPatch } from '../../../core/ports/vault.ts';
import { stateOfValue, type Versioned, valueRecordsPatch, withCurrentFacts } from './records.ts';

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
  return valueRecordsPatch(metadata, records);
}
