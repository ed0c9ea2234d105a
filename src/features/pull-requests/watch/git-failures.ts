/** Says in a proposal's message that the Git host can't be checked. The next successful check replaces that. */

import { sentence } from '../../../core/cards/card.ts';
import { adviceLine } from '../../../core/cards/error-card.ts';
import { type ChatelaineError, isKnownError } from '../../../core/errors.ts';
import { idAfterMerge } from '../../../workflows/proposals/stored-proposals.ts';
import { describeProposed, proposalCard } from '../cards.ts';
import { notifyOnce, type PhaseContext } from './phases/context.ts';

/** A shorter outage isn't worth an edit. A refused token is shown at once, because waiting won't fix it. */
const outageGraceMs = 5 * 60_000;

/** Runs one check of a proposal, and rethrows its error. */
export async function reportingGitFailures(context: PhaseContext, check: () => Promise<void>): Promise<void> {
  const { memory, clock } = context;
  try {
    await check();
    memory.gitFailingSince = undefined;
  } catch (error) {
    if (!isKnownError(error) || !error.code.startsWith('forge-')) throw error;
    memory.gitFailingSince ??= clock.monotonic();
    if (error.code === 'forge-denied' || clock.monotonic() - memory.gitFailingSince >= outageGraceMs)
      await showFailure(context, error);
    throw error;
  }
}

async function showFailure(context: PhaseContext, error: ChatelaineError): Promise<void> {
  const { operations, messages, cluster, secretSync, call } = context;
  const { record } = context.stored;
  // Once the 'apply' operation has started, the message is its own.
  if ((await operations.journalState(idAfterMerge(record.id), call)) !== 'missing') return;
  const card = proposalCard(record.progress, {
    state: 'warning',
    title: `${describeProposed(record.progress)}: can’t check the pull request`,
    lines: [
      `${sentence(error.problem)} This request can’t continue until that is fixed, even if the pull request is merged.`,
      adviceLine(error),
    ],
  });
  await messages.show(record, card, call);
  // A new ExternalSecret that is already in the cluster now waits for its values, and gets no other message.
  if (record.progress.change === 'new' && cluster.health().ready && secretSync.externalSecret(record.object))
    await notifyOnce(context, card, 'is not checked');
}
