/**
 * The life of a proposal, as a table of phases.
 *
 * Before the first phase, `../plan` has planned the change, and `../propose` has pushed it and stored the proposal.
 * After the last one, the 'apply' operation in `../apply/apply.ts` writes the values and shows the final card.
 * For a change to an existing encrypted file, that is the operation in `../encrypted/operation.ts`.
 */

import { isDeepStrictEqual } from 'node:util';
import { timeoutSignal } from '../../../core/async/timer.ts';
import { describeUnknown, isKnownError } from '../../../core/errors.ts';
import { start } from '../../../engine/start.ts';
import type { StoredProposal } from '../../../workflows/proposals/proposal.ts';
import { idAfterMerge } from '../../../workflows/proposals/stored-proposals.ts';
import { applyType, stateAfterMerge } from '../apply/apply.ts';
import { replaceType, stateAfterEdit } from '../encrypted/state.ts';
import { type ProposalPhase, type ProposalPhases, phaseOfProposal } from '../phase.ts';
import { freezeBlocking, proposalCheckTimeoutMs } from './options.ts';
import { awaitValues } from './phases/awaiting-values.ts';
import { endClosedProposal } from './phases/closed.ts';
import type { PhaseContext } from './phases/context.ts';
import { awaitPullRequest } from './phases/editing.ts';
import { awaitApprovedMerge } from './phases/merged.ts';
import { followOpenPullRequest } from './phases/open.ts';
import { finishReplacing } from './rebase.ts';
import { dataLostCard, frozenProposalCard } from './waiting-cards.ts';

interface PhaseRow<Phase> {
  /** Checks once. Returns the proposal if the wait is over, or undefined to be called again at the next poll. */
  readonly waitFor?: (context: PhaseContext, phase: Phase) => Promise<StoredProposal | undefined>;
  readonly next: (context: PhaseContext, phase: Phase) => Promise<void>;
}

const phases: { readonly [Name in keyof ProposalPhases]: PhaseRow<ProposalPhase<Name>> } = {
  // Only for an encrypted file: a person edits it, and opens the pull request.
  'awaiting-pull-request': { waitFor: awaitPullRequest, next: advanceProposal },
  // People review, and then merge or close. The wait also ends if a conflict makes the bot replace the pull request.
  open: { waitFor: followOpenPullRequest, next: advanceProposal },
  closed: { next: endClosedProposal },
  // The approval is enforced here. Nothing is written to Vault before this wait is over.
  merged: {
    waitFor: awaitApprovedMerge,
    next: (context, { commit }) => runPhase(context, { name: 'awaiting-values', commit }),
  },
  // Vault must be available, and have its data and the values that people enter.
  'awaiting-values': {
    waitFor: async (context, phase) => ((await isOnHold(context)) ? undefined : awaitValues(context, phase)),
    next: startApply,
  },
  applying: {
    waitFor: awaitSlowApply,
    next: ({ gitops, stored, call }) => gitops.proposals.forget(stored, call),
  },
};

/** Moves a proposal through its phases until it has to wait. Safe to repeat. */
export async function advanceProposal(context: PhaseContext): Promise<void> {
  const { stored, memory, messages, gitHost, call } = context;
  const { record } = stored;
  if (memory.applyingSince !== undefined)
    return runPhase(context, { name: 'applying', since: memory.applyingSince });
  const number = record.progress.proposal?.number;
  if (number === undefined) return runPhase(context, phaseOfProposal(record, undefined));
  // After a merge conflict, the bot replaces the pull request with a new one. Finish that first, because it decides
  // which pull request to follow.
  if (
    (record.rebasing ?? record.replaces) !== undefined &&
    (await freezeBlocking(context, record)) === undefined
  ) {
    const replaced = await finishReplacing(context);
    return replaced && advanceProposal({ ...context, stored: replaced });
  }
  const posted = record.messageRef === undefined ? await messages.postMissing(stored, call) : undefined;
  if (posted !== undefined) return advanceProposal({ ...context, stored: posted });
  return runPhase(context, phaseOfProposal(record, await gitHost.proposal(number, call)));
}

async function runPhase<Name extends keyof ProposalPhases>(
  context: PhaseContext,
  phase: ProposalPhase<Name>,
): Promise<void> {
  const { waitFor, next } = phases[phase.name];
  const stored = waitFor === undefined ? context.stored : await waitFor(context, phase);
  // An edit can move the proposal to another mount. It then continues at the next poll, with that mount's clients.
  if (stored !== undefined && isDeepStrictEqual(stored.record.view, context.stored.record.view))
    await next({ ...context, stored }, phase);
}

/** Says so on the card if Vault may have lost data. */
async function isOnHold({
  stored: { record },
  createDataCheck,
  ports,
  messages,
  call,
}: PhaseContext): Promise<boolean> {
  if (record.object.kind !== 'ExternalSecret' && record.path === undefined) return false;
  try {
    await createDataCheck(ports)(call);
    return false;
  } catch (error) {
    if (!isKnownError(error, 'data-lost')) throw error;
    await messages.show(record, dataLostCard(record.progress, error), call);
    return true;
  }
}

/**
 * Starts the 'apply' operation in the background, unless writes are frozen. The proposal is deleted once the operation
 * has ended, or once another bot pod has it.
 */
async function startApply(
  context: PhaseContext,
  { commit }: ProposalPhase<'awaiting-values'>,
): Promise<void> {
  const { stored, operations, storedView, gitops, messages, log, call } = context;
  const { record } = stored;
  const freeze = await freezeBlocking(context, record);
  if (freeze !== undefined) return messages.show(record, frozenProposalCard(record.progress, freeze), call);
  const { id, requestId, actor, replyTo, messageRef } = record;
  const operationId = idAfterMerge(id);
  // If the journal exists but can't be read, the operation may have started. Keep the proposal, and check again later.
  if ((await operations.journalState(operationId, call)) === 'unknown') return;
  const request = {
    operations,
    storedView,
    operationId,
    actor,
    requestId,
    replyTo,
    replaces: { id, messageRef },
    answers: record.answers,
  };
  const running =
    record.progress.change === 'edit'
      ? start(request, replaceType, stateAfterEdit(record, commit, context))
      : start(request, applyType, stateAfterMerge(record, commit, context));
  void running
    .then(() => {
      const signal = timeoutSignal(proposalCheckTimeoutMs);
      return gitops.proposals.forget(stored, { signal, requestId, actor });
    })
    .catch((error: unknown) => {
      log.warn(
        { operation: operationId, kind: applyType.kind, reason: describeUnknown(error) },
        'could not start the operation that follows a proposal',
      );
    })
    .finally(context.clearMemory);
  context.memory.applyingSince = context.clock.monotonic();
}

/**
 * Returns the proposal once its 'apply' operation has waited for a long time, for example for a manual sync. The
 * operation can finish without the proposal, which would suppress the secret's alerts for as long as it is stored.
 */
async function awaitSlowApply(
  { stored, clock, applyMs, operations, call }: PhaseContext,
  { since }: ProposalPhase<'applying'>,
): Promise<StoredProposal | undefined> {
  if (clock.monotonic() - since < applyMs) return undefined;
  return (await operations.journalState(idAfterMerge(stored.record.id), call)) === 'open'
    ? stored
    : undefined;
}
