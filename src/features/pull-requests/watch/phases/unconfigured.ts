/** Holds a proposal whose cluster or mount was removed from the configuration. Nothing is written to Vault for it. */

import type { Card, Text } from '../../../../core/cards/card.ts';
import type { ProposalRecord } from '../../../../workflows/proposals/proposal.ts';
import { idAfterMerge } from '../../../../workflows/proposals/stored-proposals.ts';
import { describeProposed, proposalCard } from '../../cards.ts';
import { freezeBlocking, isDueToExpire } from '../options.ts';
import { endClosedProposal } from './closed.ts';
import type { PhaseContext } from './context.ts';

/**
 * Warns on the card, and keeps the proposal until its pull request is closed or it expires. If the cluster or mount
 * is configured again before that, the proposal continues.
 */
export async function holdUnconfigured(context: PhaseContext): Promise<void> {
  const { stored, gitops, operations, call } = context;
  // If the 'apply' operation has already started, only remove the stored proposal. That operation may have written
  // the values, and it reports the missing configuration itself.
  const journal = await operations.journalState(idAfterMerge(stored.record.id), call);
  if (journal === 'missing') await followPullRequest(context);
  else if (journal !== 'unknown') await gitops.proposals.forget(stored, call);
}

async function followPullRequest(context: PhaseContext): Promise<void> {
  const { stored, gitHost, gitops, messages, call } = context;
  const { record } = stored;
  const { proposal } = record.progress;
  const pull = proposal && (await gitHost.proposal(proposal.number, call));
  if (pull?.state === 'closed') return endClosedProposal(context);
  if (!isDueToExpire(context, record)) {
    const card = unconfiguredCard(record, pull?.state === 'merged');
    await messages.show(record, card, call);
    return messages.reply(record, card, 'is no longer configured', call);
  }
  if (pull?.state !== 'open') {
    await messages.showFinal(record, givenUpCard(record), call);
    return gitops.proposals.forget(stored, call);
  }
  if ((await freezeBlocking(context, record)) === undefined) await gitHost.closeProposal(pull.number, call);
}

function unconfiguredCard(record: ProposalRecord, isMerged: boolean): Card {
  return warningCard(record, [
    `Nothing was changed in Vault. To continue, restore the configuration for ${describeView(record)}.`,
    [
      `Otherwise, ${isMerged ? 'revert the merge' : 'close the pull request'}. This request expires `,
      { time: record.expiresAt },
      '.',
    ],
  ]);
}

function givenUpCard(record: ProposalRecord): Card {
  return warningCard(record, ['This request has expired. Nothing was changed in Vault.']);
}

function warningCard({ progress, view }: ProposalRecord, lines: readonly Text[]): Card {
  const what = view?.focus === undefined ? 'its mount' : `cluster ${view.focus} or its Vault mount`;
  const title = `${describeProposed(progress)}: ${what} is no longer configured`;
  return proposalCard(progress, { state: 'warning', title, lines });
}

function describeView({ view }: ProposalRecord): string {
  const mount = `the Vault mount ${view?.vault}:${view?.mount}`;
  return view?.focus === undefined ? mount : `cluster ${view.focus} and ${mount}`;
}
