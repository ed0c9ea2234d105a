/** Derives the phase of a stored proposal. The phase is never stored, so it can't disagree with the Git host. */

import type { CommitId } from '../core/names/names.ts';
import type { Proposal } from '../ports/git-host.ts';
import type { ProposalRecord } from './proposal.ts';

export type ProposalPhase =
  /** A person is editing an encrypted file, and has not opened the pull request yet. */
  | { readonly name: 'awaiting-pull-request' }
  | { readonly name: 'open'; readonly pull: Proposal }
  /** The pull request was closed without a merge. */
  | { readonly name: 'closed' }
  | UnverifiedMerge
  /** The merge was verified. The proposal waits until Vault has the values that a person must enter. */
  | { readonly name: 'awaiting-values'; readonly commit: CommitId };

/** A merge that must be verified before anything changes in Vault. */
export interface UnverifiedMerge {
  /** 'merged' if the merge is seen for the first time. 'held' if an earlier check could not verify it. */
  readonly name: 'merged' | 'held';
  readonly pull: Proposal;
  readonly commit: CommitId;
}

/**
 * Returns the phase of a proposal. `pull` is its pull request as the Git host reports it now, or undefined if it has
 * none.
 *
 * Threat: a stored record is forged or replayed. So only the Git host decides whether a pull request is merged, and
 * the record's verified commit (`merged`) is accepted only if it is the commit that the host reports.
 */
export function phaseOfProposal(
  record: Pick<ProposalRecord, 'merged' | 'progress'>,
  pull: Proposal | undefined,
): ProposalPhase {
  if (pull === undefined) return { name: 'awaiting-pull-request' };
  if (pull.state === 'closed') return { name: 'closed' };
  if (pull.state !== 'merged') return { name: 'open', pull };
  const commit = pull.mergeCommit ?? pull.head;
  if (record.merged === commit) return { name: 'awaiting-values', commit };
  return { name: record.progress.merged === undefined ? 'merged' : 'held', pull, commit };
}
