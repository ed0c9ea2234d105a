/** Gives the rest of the bot access to the stored proposals. */

import type { Call, Clock } from '../core/call.ts';
import { isRecoverable } from '../core/interruption.ts';
import type { RecordListing } from '../engine/records.ts';
import type { Proposals } from './proposal.ts';
import { ProposalRecord } from './proposal.ts';
import type { ProposalServices } from './services.ts';

/** Every stored proposal; none if the configuration has no `git` section. Throws what Leases throw. */
export async function scanProposals(
  gitops: Pick<ProposalServices, 'proposals'> | undefined,
  call: Call,
): Promise<RecordListing<ProposalRecord>> {
  return (await gitops?.proposals.scan(call)) ?? { readable: [], rejected: [] };
}

/**
 * ExternalSecrets that were merged, and wait for their first value: they can't be read yet, which is no failure. Empty if
 * proposals can't be read.
 */
export async function secretsAwaitingValues(
  gitops: Pick<ProposalServices, 'proposals'> | undefined,
  call: Call,
): Promise<ReadonlySet<string>> {
  try {
    const all = (await gitops?.proposals.list(call)) ?? [];
    const waiting = all.filter(
      ({ record: { progress, sources } }) => progress.merged !== undefined && sources.length > 0,
    );
    return new Set(waiting.map(({ record }) => record.progress.target));
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return new Set();
  }
}

/** Somebody else may change the record at the same time. */
const maxAttempts = 3;

/**
 * Asks the leading replica to check a waiting proposal soon, by a mark in its Lease. Safe to repeat; does nothing if no
 * proposal of this number is waiting. Throws what Leases throw.
 */
export async function requestCheck(
  proposals: Pick<Proposals, 'list' | 'change'>,
  number: number,
  clock: Pick<Clock, 'now'>,
  call: Call,
): Promise<void> {
  for (let tries = 0; tries < maxAttempts; tries += 1) {
    const all = await proposals.list(call);
    const stored = all.find(({ record }) => record.progress.proposal?.number === number);
    if (stored === undefined) return;
    const checkRequestedAt = new Date(clock.now()).toISOString();
    if ((await proposals.change(stored, { ...stored.record, checkRequestedAt }, call)) !== undefined) return;
  }
}
