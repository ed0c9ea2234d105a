/** The checks that a pull request may edit an ExternalSecret. */

import { formatObjectName } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { RefusalError } from '../../keys/refusals/refusal-error.ts';
import { assertEditKeepsValues } from '../delivery/plan/regeneration.ts';

/** Throws a `RefusalError`. The bot writes entries for KV v2 stores, and in any other they would break the sync. */
export function assertReaderEditable(reader: SyncedSecret | undefined, activity: string): void {
  if (reader?.hasV1Store)
    throw new RefusalError({ code: 'edit-of-v1-store', reader: formatObjectName(reader) }, activity);
  assertEditKeepsValues(reader, activity);
}
