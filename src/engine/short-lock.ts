/** A lock that is held for a few requests, so that it never makes anyone wait for a whole operation. */

import { createHash, randomUUID } from 'node:crypto';
import { backoff } from '../core/async/backoff.ts';
import { type Call, within } from '../core/async/call.ts';
import { waitUntil } from '../core/async/poll.ts';
import { timeoutSignal } from '../core/async/timer.ts';
import type { Clock } from '../core/clock.ts';
import {
  ignoreConflict,
  type Lease,
  type Leases,
  type NewLease,
  type ShortLock,
} from '../core/ports/leases.ts';

/** The owner's requests are aborted this long after it asked for the lock. */
const holdMs = 10_000;

/** A Lease that hasn't changed for this long was left by a process that died. */
const takeoverMs = holdMs + 2_000;

const releaseMs = 2_000;

const pauses = { initialMs: 10, maxMs: 250, jitter: [0.5, 1.5] } as const;

/** The Lease has no role label, because every release removes a lock that belongs to no journal. */
export function shortLock(leases: Leases, clock: Clock): ShortLock {
  return async (key, call, work) => {
    const wanted = {
      name: `metadata-${createHash('sha256').update(key).digest('hex').slice(0, 32)}`,
      labels: {},
      annotations: {},
      owner: randomUUID(),
      durationSeconds: takeoverMs / 1000,
      renewTime: new Date(clock.now()).toISOString().replace('Z', '000Z'),
      transitions: 0,
    };
    const acquire = acquirer(leases, clock, wanted);
    await waitUntil({ clock, call }, { intervalMs: (count) => backoff(pauses, count) }, () =>
      within(call, holdMs, 'updating the secret’s metadata', async (held) => {
        const lease = await acquire(held);
        if (lease === undefined) return false;
        try {
          await work(held);
        } finally {
          await release(leases, lease, call);
        }
        return true;
      }),
    );
  };
}

/** Each call makes one attempt, and returns undefined if someone else has the lock. */
function acquirer(
  leases: Leases,
  clock: Clock,
  wanted: NewLease,
): (call: Call) => Promise<Lease | undefined> {
  let seen: { readonly resourceVersion: string; readonly at: number } | undefined;
  return async (call) => {
    const created = await leases.create(wanted, call).catch(ignoreConflict);
    if (created !== undefined) return created;
    const current = await leases.get(wanted.name, call);
    if (current === undefined) return undefined;
    if (seen?.resourceVersion !== current.resourceVersion)
      seen = { resourceVersion: current.resourceVersion, at: clock.monotonic() };
    // The Lease is this caller's own if the answer to its request was lost.
    if (current.owner !== wanted.owner && clock.monotonic() - seen.at < takeoverMs) return undefined;
    const transitions = current.transitions + 1;
    return leases.replace({ ...current, ...wanted, transitions }, call).catch(ignoreConflict);
  };
}

/** Runs even if the call was aborted. A failure only makes the next writer wait. */
async function release(leases: Leases, lease: Lease, call: Call): Promise<void> {
  await leases.remove(lease, { ...call, signal: timeoutSignal(releaseMs) }).catch(() => undefined);
}
