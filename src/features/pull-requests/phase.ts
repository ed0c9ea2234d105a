/** Derives the phase of a stored proposal. The phase is never stored, so it can't disagree with the Git host. */

import type { CommitId } from '../../core/names/names.ts';
import type { Proposal } from '../../core/ports/git-host.ts';
import type { ProposalRecord } from '../../workflows/proposals/proposal.ts';

/** The phases of a proposal, each with its data. `watch/lifecycle.ts` has their transitions. */
export interface ProposalPhases {
  readonly 'awaiting-pull-request': object;
  readonly open: { readonly pull: Proposal };
  readonly closed: object;
  /** `isHeld` is set if an earlier check has already found a problem with the merge. */
  readonly merged: { readonly pull: Proposal; readonly commit: CommitId; readonly isHeld: boolean };
  readonly 'awaiting-values': { readonly commit: CommitId };
  readonly applying: { readonly since: number };
}

export type ProposalPhase<Name extends keyof ProposalPhases = keyof ProposalPhases> = {
  [Each in Name]: { readonly name: Each } & ProposalPhases[Each];
}[Name];

/**
 * Returns the phase of a proposal. `pull` is its pull request as the Git host reports it now, or undefined if it has
 * none.
 *
 * Threat: a stored record is forged or replayed. So only the Git host decides whether a pull request is merged, and
 * the record's approved commit (`merged`) is accepted only if it is the commit that the host reports.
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
  return { name: 'merged', pull, commit, isHeld: record.progress.merged !== undefined };
}
