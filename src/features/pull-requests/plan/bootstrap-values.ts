/** Collects the values of a new bootstrap secret on a one-time page. */

import {
  type AnsweredRequest,
  outcomeOfCard,
  refusedOutcome,
  writtenOutcome,
} from '../../../changes/write/entry-outcome.ts';
import type { Card, CommandReply } from '../../../core/cards/card.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { parseStored } from '../../../engine/records/unknown-fields.ts';
import type { CommandContext } from '../../../interfaces/dispatcher/command.ts';
import { type ValueHandler, type ValueSubject, writeOperationId } from '../../../keys/values/request.ts';
import { valueLinkCard } from '../../../keys/values/request-cards.ts';
import { userProvidedNames } from '../../../keys/values/sources.ts';
import { proposalSubject } from '../../../workflows/proposals/proposal.ts';
import { NewSecretRequest } from '../../../workflows/proposals/request.ts';
import type { ProposalContext } from '../../../workflows/proposals/services.ts';
import { proposeType, startProposal } from '../propose/propose.ts';
import { type PlanningContext, planNewSecret, previewNewSecret } from './new.ts';
import { withCardNotes } from './state.ts';

/**
 * Returns a card with a link to the one-time page. A bootstrap secret's values are needed before its pull request is
 * opened, because they are encrypted into its file. The proposal only starts once they are entered, so an unused link
 * leaves nothing to clean up.
 */
export async function askForValues(
  context: CommandContext,
  request: NewSecretRequest,
  moreNotes: readonly string[],
): Promise<CommandReply> {
  const { actor, replyTo, requestId, call, valueRequests } = context;
  if (valueRequests === undefined) throw pageNotConfigured();
  const state = withCardNotes(await previewNewSecret(context, request), moreNotes);
  await context.reviewWork({ kind: proposeType.kind, state });
  const { kind, target, category, file, notes, ...progress } = state.progress;
  const subject: ValueSubject = {
    what: proposalSubject({ target, ...progress }),
    where: file,
    into: 'git',
    fields: [
      { label: 'Creates', value: `${kind} ${target} (${category})` },
      { label: 'In Git', value: file },
      ...(request.reason === undefined ? [] : [{ label: 'Reason', value: request.reason }]),
    ],
    warnings: [...notes],
  };
  const fields = userProvidedNames(request.sources);
  const asked = { kind: 'new', subject, fields, actor, replyTo, requestId, state: request };
  const card = valueLinkCard(subject, await valueRequests.ask(asked, call));
  const otherwise =
    'If you don’t enter the value in time, the request is cancelled and no pull request is opened.';
  return { card: { ...card, lines: [...(card.lines ?? []), otherwise] } };
}

function pageNotConfigured(): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: 'asking for the value of a new secret',
    problem:
      'values for an encrypted file must be entered on a one-time web page, but that page is not configured',
    next: 'Set `web.page` in the configuration.',
  });
}

export type BootstrapValueOptions = Omit<PlanningContext, 'actor' | 'call' | 'requestId'> &
  Pick<ProposalContext, 'operations' | 'storedView'>;

/**
 * Handles the submitted page. It checks the permission again, plans against the current repository, and encrypts the
 * values before it starts the proposal.
 */
export function bootstrapValueHandler(options: BootstrapValueOptions): ValueHandler {
  return async ({ request, values }, call) => {
    const { actor, requestId, replyTo } = request;
    const asked = parseStored(NewSecretRequest, request.state);
    const { state } = await planNewSecret({ ...options, actor, call, requestId }, asked, values);
    const { progress } = state;
    const answered: AnsweredRequest = {
      subject: proposalSubject(progress),
      target: progress.target,
      request,
    };
    return startProposal(
      { ...options, actor, requestId, replyTo, call },
      state,
      writeOperationId(request),
    ).then((card) => outcomeOf(card, answered), refusedOutcome);
  };
}

/**
 * Returns the result to show on the one-time page. It reports success as soon as the pull request is open, because
 * the values are in that pull request and never go to Vault.
 */
function outcomeOf(card: Card | undefined, answered: AnsweredRequest): ReturnType<typeof outcomeOfCard> {
  if (card?.state !== 'waiting') return outcomeOfCard(card, answered);
  return writtenOutcome(
    `${answered.subject} was encrypted for the cluster and added to the pull request`,
    answered,
  );
}
