/** Finds out what became of a write to a Lease that got no answer. */

import { isDeepStrictEqual } from 'node:util';
import type { Call } from '../../core/async/call.ts';
import { isKnownError } from '../../core/errors.ts';
import type { Lease, Leases, NewLease } from '../../core/ports/leases.ts';

/**
 * Sends `write`, and sends it again if it got no answer. The second can't overwrite anything, because it
 * creates the Lease or carries its resourceVersion. Throws the first error if the outcome stays unknown.
 */
export async function writeOnce(
  leases: Leases,
  wanted: NewLease,
  write: () => Promise<Lease>,
  call: Call,
): Promise<Lease> {
  try {
    return await write();
  } catch (error) {
    if (!isKnownError(error) || error.outcomeUnknown !== true || call.signal.aborted) throw error;
    const stored = await write()
      .catch(() => leases.get(wanted.name, call))
      .catch(() => undefined);
    if (stored === undefined || !isSameWrite(stored, wanted)) throw error;
    return stored;
  }
}

/** The time tells this write from another pod's with the same content. */
function isSameWrite(stored: Lease, wanted: NewLease): boolean {
  const isSameTime = Date.parse(stored.renewTime) === Date.parse(wanted.renewTime);
  return isSameTime && isDeepStrictEqual(stored.annotations, wanted.annotations);
}
