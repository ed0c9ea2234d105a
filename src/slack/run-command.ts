/** Runs a command from Slack so that another bot pod can take it over. */

import { waitAtMost } from '../core/call.ts';
import type { Answer, Card } from '../core/card.ts';
import { errorCard, formatWords, plainText, sentence } from '../core/card.ts';
import type { CommandNames } from '../core/command-names.ts';
import { ChatelaineError, isKnownError } from '../core/errors.ts';
import { isHandover } from '../core/interruption.ts';
import type { Actor } from '../core/names.ts';
import type { DispatchRequest, ParseResult } from '../dispatcher/command.ts';
import { isJournaled } from '../dispatcher/command.ts';
import { notBegun, refusedCard, requestIdOf } from '../dispatcher/dispatcher.ts';
import { typedCommand } from '../dispatcher/help.ts';
import type { ReplyTarget, StoredRequest } from '../ports/surface.ts';
import type { Acknowledgement } from './acknowledge.ts';
import { replaceForm } from './acknowledge.ts';
import type { Interaction, SlackContext } from './context.ts';
import { channelUserKey } from './context.ts';
import { errorsAt } from './form-errors.ts';
import type { FormView } from './payloads.ts';
import { replyPrivately } from './reply.ts';

type Ready = Extract<ParseResult, { kind: 'ready' }>;

/**
 * Stores the request, acknowledges it and runs the command. If this replica dies after the acknowledgement,
 * another one answers; if it dies before, Slack tells the person.
 */
export async function runCommand(
  context: SlackContext,
  interaction: Interaction,
  ready: Ready,
  actor: Actor,
): Promise<void> {
  const { channel, responseUrl } = interaction;
  if (channel !== undefined && responseUrl !== undefined)
    context.responseUrls.set(channelUserKey({ channel, user: actor.id }), responseUrl);
  const request = {
    command: ready.command,
    given: ready.given,
    actor,
    replyTo: replyTargetOf(interaction),
    deliveryId: interaction.deliveryId,
    signal: context.signal,
  };
  let stored: StoredRequest | undefined;
  try {
    stored = await context.dispatcher.receive(request);
  } catch (error) {
    if (!isKnownError(error)) throw error;
    const card = refusedCard(request, error, requestIdOf(interaction.deliveryId));
    return replyPrivately(context, interaction, card);
  }
  const { form, acknowledger } = interaction;
  const waitMs = timeLeftMs(context, interaction);
  if (stored === undefined) {
    // Another replica has it, and what that one says of a form must come first: this closes it.
    if (waitMs > 0) await context.clock.sleep(waitMs, context.signal).catch(() => undefined);
    await acknowledger.acknowledge();
  } else if (form !== undefined && waitMs > 0) {
    await context.waitForTurn();
    await runSubmitted(context, { ...interaction, form }, request, stored);
  } else if (await acknowledger.acknowledge()) {
    await context.waitForTurn();
    const { card } = await context.dispatcher.run({ ...request, signal: signalOf(context, stored) });
    await showAnswer(context, interaction, stored, card);
  } else {
    await showAnswer(
      context,
      { ...interaction, acknowledger: noAcknowledger },
      stored,
      unacknowledgedCard(request),
    );
  }
}

/** None for a request without a journal: another replica may be running a copy of it. */
function unacknowledgedCard(request: DispatchRequest): Card | undefined {
  const { command, deliveryId } = request;
  return isJournaled(command) ? refusedCard(request, notBegun(command), requestIdOf(deliveryId)) : undefined;
}

/**
 * For an answer that comes as a message, whatever Slack was told. Threat: a request that this replica kept and could not
 * acknowledge, while another acknowledged a copy of it: Slack then says nothing, and only this one can.
 */
const noAcknowledger: Interaction['acknowledger'] = {
  acknowledge: async () => true,
  recordAnswer: () => true,
};

/** Slack waits three seconds, and what was refused is first forgotten. */
const formTimeoutMs = 1_800;

/** How much longer a form can stay open. */
function timeLeftMs({ clock }: SlackContext, { receivedAt }: Interaction): number {
  return receivedAt === undefined ? 0 : Math.max(0, receivedAt + formTimeoutMs - clock.monotonic());
}

/**
 * Acknowledges a form, which closes it, only when its command is about to change something, so that a refusal is shown in the
 * form and nothing has to be entered again. A refusal that takes longer comes with a button that opens the form as it was.
 */
async function runSubmitted(
  context: SlackContext,
  interaction: Interaction & { readonly form: FormView },
  request: DispatchRequest,
  stored: StoredRequest,
): Promise<void> {
  const { acknowledger, form } = interaction;
  let isClosed = false;
  const close = (): Promise<boolean> => {
    isClosed = true;
    return acknowledger.acknowledge();
  };
  const signal = signalOf(context, stored);
  const running = context.dispatcher.run({ ...request, signal, beforeStart: close });
  const early = await waitAtMost(context.clock, timeLeftMs(context, interaction), running);
  // After an abort another replica has the last word.
  if (early?.refusal !== undefined && !isClosed && !signal.aborted) {
    // First, or another replica would run later what the person thinks was refused.
    await closeStoredRequest(context, stored);
    const isShown = await acknowledger.acknowledge(
      showRefusalInForm(form, request, early.refusal, context.commandNames),
    );
    // Any later, a replica that has a copy may have closed the form.
    if (isShown && timeLeftMs(context, interaction) > 0) return;
  }
  const isAcknowledged = await close();
  const card = lateCard(request, await running, isAcknowledged);
  await showAnswer(context, { ...interaction, acknowledger: noAcknowledger }, stored, card);
}

/** The answer to a form, as a message. */
function lateCard(
  request: DispatchRequest,
  { card, refusal }: Answer,
  isAcknowledged: boolean,
): Card | undefined {
  if (card === undefined || refusal === undefined) return card;
  // What has no journal, and was refused here, may have worked in another replica.
  return isAcknowledged || isJournaled(request.command) ? withBackToFormButton(card, request) : undefined;
}

/** Keeps the form open, with the refusal at the field that it is about. */
function showRefusalInForm(
  form: FormView,
  { command }: DispatchRequest,
  error: ChatelaineError,
  names: CommandNames,
): Acknowledgement {
  const { wrong, next, argument = command.positional[0] ?? '' } = error;
  const problem = plainText(formatWords(`${sentence(wrong)} ${next}`));
  return errorsAt(form, { [argument]: problem }, names) ?? replaceForm(errorCard(error), names);
}

function withBackToFormButton(card: Card, { command, given }: DispatchRequest): Card {
  const again = {
    label: 'Back to the form',
    command: typedCommand(command, given).slice(1),
    opensForm: true,
  };
  return { ...card, actions: [...(card.actions ?? []), again] };
}

function replyTargetOf({ claimedUser, channel, thread, message }: Interaction): ReplyTarget {
  return {
    surface: 'slack',
    user: claimedUser.user,
    ...(channel === undefined ? {} : { channel }),
    ...(thread === undefined ? {} : { thread }),
    ...(message === undefined ? {} : { message }),
  };
}

function signalOf(context: SlackContext, stored: StoredRequest): AbortSignal {
  return AbortSignal.any([context.signal, stored.signal]);
}

/** Answers a request that was received by a replica that has since died. */
export async function resumeStoredRequest(context: SlackContext, stored: StoredRequest): Promise<void> {
  const interaction: Interaction = {
    claimedUser: { user: stored.actor.id },
    channel: stored.replyTo['channel'],
    thread: stored.replyTo['thread'],
    triggerId: undefined,
    responseUrl: undefined,
    deliveryId: stored.requestId,
    acknowledger: noAcknowledger,
  };
  const card = stored.answer ?? (await context.dispatcher.resume(stored, signalOf(context, stored))).card;
  await showAnswer(context, interaction, stored, card);
}

/** Sends the answer to that person only. An operation shows its own card. */
async function showAnswer(
  context: SlackContext,
  interaction: Interaction,
  stored: StoredRequest,
  card: Card | undefined,
): Promise<void> {
  // Whatever this answer says, another replica takes the request over.
  if (context.signal.aborted) return;
  try {
    if (card !== undefined) {
      await stored.keepAnswer(card);
      await replyPrivately(context, interaction, card);
    }
  } catch (error) {
    if (!isHandover(error)) throw error;
    return;
  }
  await closeStoredRequest(context, stored);
}

/** What another replica has taken over is answered there, so nobody is told of it here. */
async function closeStoredRequest(context: SlackContext, stored: StoredRequest): Promise<void> {
  try {
    // Slack may have been unreachable until this replica was stopped.
    if (!context.signal.aborted) await stored.close();
  } catch (error) {
    if (!isHandover(error)) throw error;
  }
}
