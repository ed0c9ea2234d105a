/** The cards of the operation that opens a pull request. */

import type { Card } from '../../../core/cards/card.ts';
import { errorLines } from '../../../core/cards/error-card.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { ProposeState } from '../../../workflows/proposals/proposal.ts';
import { approverLines, describeProposed, proposalCard, pullRequestLinks } from '../cards.ts';
import { editCard } from '../edit-cards.ts';
import { waitingCard } from '../watch/waiting-cards.ts';

export function proposeCard(state: ProposeState, status: OperationStatus): Card {
  const { progress } = state;
  if (status.phase === 'working') {
    return proposalCard(progress, {
      state: 'working',
      title: `${describeProposed(progress)}: opening a pull request`,
      // A manual edit has nothing to approve until the person has changed the file.
      lines: state.edit === undefined ? approverLines(progress) : [],
    });
  }
  if (status.fault !== undefined) return stoppedCard(state, status.fault);
  const expiry = state.expires === undefined ? {} : { expires: state.expires };
  return state.edit === undefined ? waitingCard(progress, expiry) : editCard(state, expiry);
}

export function lastingCard(state: ProposeState): Card {
  const { progress } = state;
  // For a manual edit without a pull request, keep showing the commands, because the person still needs them to edit
  // the file.
  if (progress.proposal === undefined) return editCard(state, { expires: state.expires });
  return {
    state: 'info',
    title: `${describeProposed(progress)}: pull request #${progress.proposal.number} was opened`,
    lines: ['Follow its progress in the pull request. The outcome will be posted in this thread.'],
    links: pullRequestLinks(progress),
  };
}

function stoppedCard({ progress }: ProposeState, fault: NonNullable<OperationStatus['fault']>): Card {
  return proposalCard(progress, {
    state: 'failure',
    title: `${describeProposed(progress)}: couldn’t open a pull request`,
    lines: errorLines(fault),
  });
}
