/** Finds the changes from a period that haven't reached all their workloads. */

import { formatObjectName } from '../../core/names/names.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import { readChanges } from '../metadata/changes.ts';
import { findPendingKeys } from '../metadata/unverified-writes.ts';
import type { Catalog } from './catalog.ts';
import { preferredReader } from './metadata-cache.ts';

/** In milliseconds since 1970. */
interface Period {
  readonly from: number;
  readonly to: number;
}

/** A change from just before the period may still have been on its way. */
const deliveryMs = 60_000;

/** Returns the secrets to sync. Nothing records the delivery of a static role's password, so each new one counts. */
export function findUnfinishedChanges(
  { paths, roles }: Pick<Catalog, 'paths' | 'roles'>,
  period: Period,
): readonly string[] {
  const extended = { ...period, from: period.from - deliveryMs };
  return [
    ...paths.filter(({ facts }) => hasUnfinishedChange(facts.metadata, extended)),
    ...roles.filter(({ status }) => isWithin(status.lastRotation, period)),
  ].map(({ path, readers }) => preferredReader({ path, names: readers.map(formatObjectName) }));
}

function hasUnfinishedChange(metadata: SecretMetadata, period: Period): boolean {
  return metadata.versions.some(({ version, createdTime }) => {
    const change = isWithin(createdTime, period) ? readChanges(metadata).get(version) : undefined;
    if (change?.outcome !== 'unverified' || change.skipsRestart) return false;
    // A new key has no old value that an app could still have.
    if (change.action === 'create') return false;
    const isListComplete = change.keys.length === change.keyCount;
    return findPendingKeys(metadata).some((key) => !isListComplete || change.keys.includes(key));
  });
}

function isWithin(time: string, { from, to }: Period): boolean {
  return Date.parse(time) >= from && Date.parse(time) <= to;
}
