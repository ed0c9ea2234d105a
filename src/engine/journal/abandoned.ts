/**
 * Decides whether an operation has stopped, if its journal is unsigned, for example after its signing key was replaced.
 *
 * The bot never resumes such an operation, so its locks would be held forever. But they can't simply be taken:
 * a pod with another key may still be working on it.
 */

import type { Call } from '../../core/async/call.ts';
import { poll } from '../../core/async/poll.ts';
import type { Clock } from '../../core/clock.ts';
import type { Lease, Leases } from '../../core/ports/leases.ts';

/** The assumed maximum difference between the clocks of two machines. */
const maxClockSkewMs = 10 * 60_000;

/**
 * The longest time to watch a Lease for renewals, because a user is waiting for the answer. A recently renewed Lease
 * with a longer duration is assumed to be in use.
 */
const maxWaitMs = 60_000;

const pollMs = 500;

/**
 * Whether the Lease has gone unrenewed for its whole duration, by which time its pod has given up. If the last
 * renewal is recent, this watches the Lease for one duration. Throws Kubernetes errors.
 */
export async function isAbandoned(
  journal: Lease,
  leases: Leases,
  clock: Clock,
  call: Call,
): Promise<boolean> {
  const durationMs = journal.durationSeconds * 1000;
  if (clock.now() - Date.parse(journal.renewTime) > durationMs + maxClockSkewMs) return true;
  if (durationMs > maxWaitMs) return false;
  const until = clock.monotonic() + durationMs;
  return poll({ clock, call }, { intervalMs: Math.min(pollMs, durationMs) }, async () => {
    const isLastCheck = clock.monotonic() >= until;
    const current = await leases.get(journal.name, call);
    if (current === undefined) return true;
    if (current.resourceVersion !== journal.resourceVersion) return false;
    return isLastCheck ? true : undefined;
  });
}
