/** Lists where the current values of a secret are stored, for `sync` and `status`. */

import type { ValueLocations } from '../../core/ports/other-holders.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { Secret } from '../../engine/permissions/visible-secrets.ts';
import { inSecretSince, type NewestValue } from './newest-value.ts';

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
 * The time by which the Secret had the newest values. Undefined if it may not have them yet, or if its next sync
 * replaces a value.
 */
function currentSince(reader: SyncedSecret, values: readonly NewestValue[]): number | undefined {
  if ((reader.dynamicRoles ?? reader.generated) !== undefined) return undefined;
  const read = values.filter((each) => each.isReadBy(reader));
  const since = Math.max(...read.map((each) => inSecretSince(reader, each)));
  return Number.isFinite(since) ? since : undefined;
}
