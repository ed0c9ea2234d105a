/** Finds the leaks that stay open if nothing uses their path any more. */

import type { Dated } from '../metadata/dates.ts';
import { findDismissal } from '../metadata/dismissals.ts';
import { readValueRecords } from '../metadata/values/records.ts';
import type { KeyWork } from './open-work.ts';
import { keyStatesOf } from './read.ts';
import type { PathSetup } from './read-evidence.ts';

/** A revoked value only has to be replaced for the sake of the apps that use it, so it isn't among these. */
export function findUnrevokedLeaks(setup: PathSetup, metadata: Dated): readonly KeyWork[] {
  const revoked = readValueRecords(metadata).filter((each) => each.revoked !== undefined);
  return keyStatesOf(setup, metadata)
    .flatMap(({ leaks }) => leaks)
    .filter((leak) => findDismissal(metadata, 'leaked', leak) === undefined)
    .filter((leak) => !revoked.some(({ key, last }) => key === leak.key && last === leak.version));
}

/** Whether a leaked value was reported as revoked on this date or later. */
export function hasRevokedLeakSince(metadata: Dated, date: string): boolean {
  return readValueRecords(metadata).some(
    ({ leaked, revoked = '' }) => leaked !== undefined && revoked >= date,
  );
}
