/** Reads how far a Vault node has applied the Raft log. */

import { z } from 'zod';
import type { Clock } from '../../../core/clock.ts';
import { type Transport, withTimeout } from '../http.ts';
import { replicaTimeoutMs, statusRequest } from './replicas.ts';

const Progress = z.object({ raft_applied_index: z.number().positive() });

/** Implements `Replication.appliedIndex`. The request needs no token. */
export async function fetchAppliedIndex(
  address: string,
  { transport, clock }: { readonly transport: Pick<Transport, 'send'>; readonly clock: Clock },
  signal: AbortSignal,
): Promise<number | undefined> {
  try {
    const { body } = await withTimeout(clock, signal, replicaTimeoutMs, (limited) =>
      transport.send(statusRequest(address, 'sys/leader', limited)),
    );
    return Progress.safeParse(body).data?.raft_applied_index;
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}
