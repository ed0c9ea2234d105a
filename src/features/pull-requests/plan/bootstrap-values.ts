/** Collects the values of a bootstrap secret on a one-time page. */

import {
  type AnsweredRequest,
  outcomeOfCard,
  refusedOutcome,
  writtenOutcome,
} from '../../../changes/write/entry-outcome.ts';
import type { Call } from '../../../core/async/call.ts';
import type { Card, CommandReply } from '../../../core/cards/card.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../core/errors.ts';
import { parseStored } from '../../../engine/records/unknown-fields.ts';
import type { CommandContext } from '../../../interfaces/dispatcher/command.ts';
import {
  type ValueHandler,
  type ValueOutcome,
  type ValueRequest,
  type ValueSubject,
  writeOperationId,
} from '../../../keys/values/request.ts';
import { valueLinkCard } from '../../../keys/values/request-cards.ts';
import { userProvidedNames } from '../../../keys/values/sources.ts';
import { type ProposeState, proposalSubject } from '../../../workflows/proposals/proposal.ts';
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
  if (context.valueRequests === undefined) throw pageNotConfigured();
  const state = withCardNotes(await previewNewSecret(context, request), moreNotes);
  return askOnPage(context, state, { kind: 'new', state: request });
}

/** `preview` is the plan with placeholder values. */
export async function askOnPage(
  context: CommandContext,
  preview: ProposeState,
  request: Pick<ValueRequest, 'kind' | 'state'>,
): Promise<CommandReply> {
  const { actor, replyTo, requestId, call, valueRequests } = context;
  if (valueRequests === undefined) throw pageNotConfigured();
  await context.reviewWork({ kind: proposeType.kind, state: preview });
  const { kind, target, category, file, notes, change, reason } = preview.progress;
  const subject: ValueSubject = {
    what: proposalSubject(preview.progress),
    where: file,
    into: 'git',
    fields: [
      { label: change === 'new' ? 'Creates' : 'Changes', value: `${kind} ${target} (${category})` },
      { label: 'In Git', value: file },
      ...(reason === undefined ? [] : [{ label: 'Reason', value: reason }]),
    ],
    warnings: [...notes],
  };
  const fields = userProvidedNames(preview.sources);
  const asked = { ...request, subject, fields, actor, replyTo, requestId };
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
    const { actor, requestId } = request;
    const asked = parseStored(NewSecretRequest, request.state);
    const { state } = await planNewSecret({ ...options, actor, call, requestId }, asked, values);
    return proposeEntered(options, request, state, call);
  };
}

/** Opens the pull request for the values from a page, and returns what that page shows. */
export function proposeEntered(
  options: BootstrapValueOptions,
  request: ValueRequest,
  state: ProposeState,
  call: Call,
): Promise<ValueOutcome> {
  const { actor, requestId, replyTo } = request;
  const { progress } = state;
  const answered: AnsweredRequest = { subject: proposalSubject(progress), target: progress.target, request };
  return startProposal(
    { ...options, actor, requestId, replyTo, call },
    state,
    writeOperationId(request),
  ).then((card) => outcomeOf(card, answered), refusedOutcome);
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
