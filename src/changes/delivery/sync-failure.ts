/** Looks up why one ExternalSecret is failing. */

import type { Call } from '../../core/async/call.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { SecretSync, SyncedSecret, SyncFailure } from '../../core/ports/secret-sync.ts';

/** A bulk rotation plans thousands of changes in one call, and `failures` lists the Events of a whole cluster. */
const known = new WeakMap<Call, Map<SyncedSecret | undefined, SyncFailure>>();

export async function findSyncFailure(
  reader: SyncedSecret,
  secretSync: Pick<SecretSync, 'failures' | 'externalSecret'>,
  call: Call,
): Promise<SyncFailure | undefined> {
  const cached = known.get(call)?.get(reader);
  if (cached !== undefined) return cached;
  const failures = await secretSync.failures(call);
  known.set(call, new Map(failures.map((each) => [secretSync.externalSecret(each), each])));
  return failures.find((each) => formatObjectName(each) === formatObjectName(reader));
}
