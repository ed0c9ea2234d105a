/** Creates a journal's Lease, even if the API server is slow or loses a response. */

import { isDeepStrictEqual } from 'node:util';
import { type Backoff, backoff } from '../../core/async/backoff.ts';
import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import { amendError, isKnownError, isTransient } from '../../core/errors.ts';
import type { Lease, NewLease } from '../../core/ports/leases.ts';
import type { RecordStore } from '../records/records.ts';

/** How long to keep trying. The requester is told of the delay meanwhile. */
const createTimeoutMs = 60_000;

const createBackoff: Backoff = { initialMs: 200, maxMs: 1_000 };

/**
 * Creates a Lease, or finds the Lease created by an earlier attempt whose response was lost. Giving up in that case
 * would tell the user that nothing changed, while another pod starts the work a moment later.
 */
export async function createOrFind(
  { records, clock }: { readonly records: RecordStore; readonly clock: Clock },
  lease: NewLease,
  call: Call,
): Promise<Lease> {
  const until = clock.monotonic() + createTimeoutMs;
  let hadConflict = false;
  for (let retry = 0; ; retry += 1) {
    const isRetry = retry > 0;
    try {
      return await (isRetry ? findOrCreate(records, lease, call) : records.leases.create(lease, call));
    } catch (error) {
      // On a retry, a conflict may mean that our own earlier attempt reached the API server just after the lookup.
      // The next lookup will find that Lease. If it doesn't, the Lease is another pod's.
      if (isRetry && !hadConflict && isKnownError(error, 'kubernetes-conflict')) hadConflict = true;
      else if (!isTransient(error) || clock.monotonic() > until)
        throw isRetry ? withUnknownOutcome(error) : error;
    }
    await clock.sleep(backoff(createBackoff, retry), call.signal);
  }
}

/** A refusal says nothing about the earlier attempts, which may have been stored. */
function withUnknownOutcome(error: unknown): unknown {
  return isKnownError(error) ? amendError(error, { outcomeUnknown: true }) : error;
}

/**
 * Returns the stored Lease if an earlier attempt of this request created it. The same owner shows that this process
 * wrote it, and the same annotations show that it was for this request.
 */
async function findOrCreate({ leases }: RecordStore, lease: NewLease, call: Call): Promise<Lease> {
  const found = await leases.get(lease.name, call);
  const isOurs = found?.owner === lease.owner && isDeepStrictEqual(found.annotations, lease.annotations);
  return isOurs ? found : leases.create(lease, call);
}
