/** Ends a proposal whose pull request was closed without a merge. */

import type { ProposalProgress } from '../../../../workflows/proposals/proposal.ts';
import type { ProposalServices } from '../../../../workflows/proposals/services.ts';
import { freezeBlocking } from '../options.ts';
import { deleteOwnBranch, discardRebase } from '../rebase.ts';
import { closedCard, frozenProposalCard } from '../waiting-cards.ts';
import type { PhaseContext } from './context.ts';

/**
 * Deletes the bot's branches, shows the final card and removes the stored proposal. Vault needs no cleanup, because
 * nothing is written there before a merge.
 */
export async function endClosedProposal(context: PhaseContext): Promise<void> {
  const { stored, gitHost, gitops, messages, clock, call } = context;
  const { record } = stored;
  const progress = closedProgress(record.progress, gitops);
  const freeze = await freezeBlocking(context, record);
  if (freeze !== undefined) return messages.show(record, frozenProposalCard(progress, freeze), call);
  if (record.edit === undefined) {
    await deleteOwnBranch(gitHost, record.branch, call);
    await discardRebase(context);
  }
  // The card says who closed the pull request: the bot if the proposal has expired, and otherwise a person.
  const isExpired = Date.parse(record.expiresAt) <= clock.now();
  const card = closedCard(progress, isExpired ? record.expiresAt : undefined, record.edit !== undefined);
  // Slack may be slow, and `status` and `todo` mustn't list the pull request in the meantime.
  const closed = record.progress.closed
    ? stored
    : await gitops.proposals.change(stored, { ...record, progress }, call);
  if (closed === undefined) return;
  await messages.showFinal(record, card, call);
  await gitops.proposals.forget(closed, call);
}

/** Marks the proposal as closed, so that its card no longer waits for an approval. */
function closedProgress(
  progress: ProposalProgress,
  { approval }: Pick<ProposalServices, 'approval'>,
): ProposalProgress {
  if (approval === 'anybody') return { ...progress, closed: true, approval: undefined };
  if (progress.approval?.state === 'done') return { ...progress, closed: true };
  return {
    ...progress,
    closed: true,
    approval: { state: 'skipped', text: 'not approved by a second person' },
  };
}
