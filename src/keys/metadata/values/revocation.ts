/** Decides which values a person has to revoke at their issuer. */

import type { KeyName } from '../../../core/names/names.ts';
import type { StoredEntries } from '../lists.ts';
import { readLocations } from '../locations.ts';
import { readValueRecords, type ValueRecord, type Versioned } from './records.ts';
import { readRenewalLink } from './renewal-links.ts';

/** Whether a third party issues the key's values. Without a location, an expiry date or a renewal link says so. */
export function isIssued(metadata: Versioned, key: KeyName): boolean {
  const location = readLocations(metadata, [key]).get(key);
  if (location !== undefined) return location === 'external';
  return (
    readRenewalLink(metadata, key) !== undefined ||
    readValueRecords(metadata).some((each) => each.key === key && each.expires !== undefined)
  );
}

/** A leaked value must be revoked at once, and any other when it has been replaced. An unknown location counts. */
export function awaitsRevocation({ custom }: StoredEntries, record: ValueRecord): boolean {
  const { key, leaked, replacedIn, revoke, revoked } = record;
  if (revoked !== undefined || revoke === 'no') return false;
  if (leaked === undefined && replacedIn === undefined) return false;
  return ['external', 'unreadable', undefined].includes(readLocations({ custom }, [key]).get(key));
}
