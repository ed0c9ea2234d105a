/** Lists where the current values of a secret are stored, for `sync` and `status`. */

import { lastSyncedBy, maxRefreshDelayMs } from '../delivery/refresh-delay.ts';
import type { Secret } from '../permissions/visible-secrets.ts';
import type { ValueLocations } from '../ports/other-holders.ts';
import type { SyncedSecret } from '../ports/secret-sync.ts';
import type { NewestValue } from './newest-value.ts';
import { hasRead } from './newest-value.ts';

export function currentLocations(
  { readers, paths, staticRoles }: Secret,
  values: readonly NewestValue[],
): ValueLocations {
  const secrets = readers.map((reader) => ({
    namespace: reader.namespace,
    name: reader.targetSecret,
    keys: undefined,
    currentSince: currentSince(reader, values),
  }));
  return { secrets, paths, roles: staticRoles };
}

/**
 * The time by which the Secret had the newest values: its last sync, or one refresh interval after the write if that
 * is earlier. Undefined if it may not have them yet, or if its next sync replaces a value.
 */
function currentSince(reader: SyncedSecret, values: readonly NewestValue[]): number | undefined {
  const read = values.filter((each) => each.isReadBy(reader));
  if ((reader.dynamicRoles ?? reader.generated) !== undefined) return undefined;
  if (read.length === 0 || !read.every((each) => hasRead(reader, each))) return undefined;
  const writtenAt = Math.max(...read.map((each) => Date.parse(each.writtenAt)));
  const since = Math.min(lastSyncedBy(reader), writtenAt + maxRefreshDelayMs(reader));
  return Number.isNaN(since) ? undefined : since;
}
