/** Gives the rest of the bot access to the stored proposals. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import type { Clock } from '../../core/clock.ts';
import type { RecordListing } from '../../engine/records/records.ts';
import { ProposalRecord, type Proposals } from './proposal.ts';
import type { ProposalServices } from './services.ts';
import { qualifiedTarget } from './views.ts';

/**
 * Lists the stored proposals, including those that can't be read. The lists are empty if Git is not configured.
 * Throws if the Leases can't be listed.
 */
export async function scanProposals(
  gitops: Pick<ProposalServices, 'proposals'> | undefined,
  call: Call,
): Promise<RecordListing<ProposalRecord>> {
  return (await gitops?.proposals.scan(call)) ?? { readable: [], rejected: [] };
}

/**
 * Names the merged ExternalSecrets that are waiting for their first value. They can't sync yet, which is not a
 * failure. The names include the cluster, if clusters are configured. Returns nothing if the proposals can't be read.
 */
export async function secretsAwaitingValues(
  gitops: Pick<ProposalServices, 'proposals' | 'fleet'> | undefined,
  call: Call,
): Promise<ReadonlySet<string>> {
  if (gitops === undefined) return new Set();
  return attempt(call, async () => {
    const all = await gitops.proposals.list(call);
    const waiting = all.filter(
      ({ record: { progress, sources } }) => progress.merged !== undefined && sources.length > 0,
    );
    return new Set(waiting.map(({ record }) => qualifiedTarget(gitops, record, record.progress.target)));
  }).recover(() => new Set());
}

/** Saving is retried, because another bot pod may change the record at the same time. */
const maxAttempts = 3;

/**
 * Asks the leader to check a pull request soon, by setting a timestamp in its proposal. Does nothing if no proposal
 * has that number. Safe to repeat. Throws if the Leases can't be read or written.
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

/** The ID of the operation that applies a proposal. It is the same on every bot pod, so only one can be started. */
export function idAfterMerge(id: string): string {
  return `${id}a`;
}
