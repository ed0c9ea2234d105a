/** Finds the leaks that stay open if nothing uses their path any more. */

import type { Dated } from '../metadata/dates.ts';
import { readValueRecords } from '../metadata/values/records.ts';
import { findUndismissedLeaks } from './leaks-in-use.ts';
import type { KeyWork } from './open-work.ts';
import type { PathSetup } from './read-evidence.ts';

/** A revoked value only has to be replaced for the sake of the apps that use it, so it isn't among these. */
export function findUnrevokedLeaks(setup: PathSetup, metadata: Dated): readonly KeyWork[] {
  const revoked = readValueRecords(metadata).filter((each) => each.revoked !== undefined);
  return findUndismissedLeaks(setup, metadata).filter(
    (leak) => !revoked.some(({ key, last }) => key === leak.key && last === leak.version),
  );
}

/** Whether a leaked value was reported as revoked on this date or later. */
export function hasRevokedLeakSince(metadata: Dated, date: string): boolean {
  return readValueRecords(metadata).some(
    ({ leaked, revoked = '' }) => leaked !== undefined && revoked >= date,
  );
}
