import type { ModalView } from '@slack/types';
import type { LRUCache } from 'lru-cache';
import { z } from 'zod';
import { type Clock, waitAtMost } from '../core/call.ts';
import { type Answer, type Card, errorCard, internalError, plainText, sentence } from '../core/card.ts';
import { ChatelaineError, describeUnknown, isKnownError } from '../core/errors.ts';
import type { Log } from '../core/log.ts';
import type { Actor } from '../core/names.ts';
import { pastedKeyRefusal } from '../core/pasted-keys.ts';
import {
  type Dispatcher,
  type DispatchRequest,
  fieldsOf,
  isJournaled,
  type ParseResult,
  refusalForPastedKeys,
} from '../dispatcher/command.ts';
import { notBegun, refusedCard, requestIdOf } from '../dispatcher/dispatcher.ts';
import { typedCommand } from '../dispatcher/help.ts';
import { currentButtonCommand } from '../dispatcher/old-spellings.ts';
import type { ReplyTarget, StoredRequest } from '../ports/surface.ts';
import {
  buildForm,
  type Form,
  fieldPrefix,
  formCallbackId,
  maxOptions,
  parseFieldKey,
  readForm,
  readMetadata,
  toOption,
} from './form.ts';
import {
  type ClaimedUser,
  type MemberCheck,
  type NotifyPerson,
  type SlackCall,
  slackFault,
  toSlackError,
} from './post.ts';
import {
  type BlockActions,
  type BlockSuggestion,
  createDeliveryId,
  type Deliveries,
  type FormView,
  type Shortcut,
  type SlashCommand,
  type ViewSubmission,
  type WaitForTurn,
} from './receive.ts';
import {
  detailsAction,
  formActionPrefix,
  linkActionPrefix,
  readSlackText,
  renderCard,
  renderDetails,
  renderPlain,
  type SlackMessage,
  splitWords,
  unpackDetails,
} from './render.ts';

/** Answers a slash command. `first` is the word that the slash command stands for. */
export async function answerCommand(
  context: SlackContext,
  slash: SlashCommand,
  first: string,
  receipt: Receipt,
): Promise<void> {
  const { user_id: user, team_id: team } = slash;
  const deliveryId = createDeliveryId({ trigger: slash.trigger_id, team, user });
  if (!(await isFirstDelivery(context, deliveryId, receipt))) return;
  const interaction: Interaction = {
    claimedUser: { user, team },
    channel: slash.channel_id,
    triggerId: slash.trigger_id,
    responseUrl: slash.response_url,
    deliveryId,
    receipt,
  };
  await answerLine(context, interaction, [first], readSlackText(slash.text));
}

export interface SlackContext {
  /** Awaited before a command runs, so that the requests that came with it are acknowledged first. */
  readonly waitForTurn: WaitForTurn;
  readonly dispatcher: Dispatcher;
  readonly members: MemberCheck;
  readonly deliveries: Deliveries;
  readonly notify: NotifyPerson;
  /** Has a short timeout, because Slack waits three seconds for an answer. */
  readonly call: SlackCall;
  readonly clock: Clock;
  readonly log: Log;
  /** Aborted when the process stops. */
  readonly signal: AbortSignal;
  /** The bot's own account; undefined until Slack has said it. */
  readonly botUserId: () => string | undefined;
  /**
   * Response URL of the command that opened a form, by view id, and of the newest command of a person in a channel, by
   * `placeKey`. It reaches that person in any channel.
   */
  readonly responseUrls: LRUCache<string, string>;
  /** What the pages of people's Home tabs showed last, by person. */
  readonly shownHomes: LRUCache<string, string>;
  /** By delivery id, while Slack may deliver a request again. */
  readonly receipts: LRUCache<string, Receipt>;
}

/**
 * Returns false for a copy of a request that this replica has. Slack is told of the copy only what it is told of the first
 * one. Threat: a copy that is acknowledged at once, and a replica that dies before it has kept or refused the first.
 */
export async function isFirstDelivery(
  { deliveries, receipts }: SlackContext,
  deliveryId: string,
  receipt: Receipt,
): Promise<boolean> {
  const isFirst = deliveries.markSeen(deliveryId);
  if (isFirst) receipts.set(deliveryId, receipt);
  else await receipt.follow(receipts.get(deliveryId));
  return isFirst;
}

/** What Slack shows the person when a request is acknowledged: a message, or what becomes of their form. */
export type Acknowledgement =
  | ({ readonly response_type: 'ephemeral' } & SlackMessage)
  | { readonly response_action: 'errors'; readonly errors: Record<string, string> }
  | { readonly response_action: 'update'; readonly view: ModalView };

/** A command, a button, a form or a message that somebody used, and how to answer them. */
export interface Interaction {
  readonly claimedUser: ClaimedUser;
  /** Absent in their direct messages with the bot. */
  readonly channel: string | undefined;
  /** The thread in which they asked. */
  readonly thread?: string | undefined;
  /** The message in a channel that asked: cards for everybody go to its thread. */
  readonly message?: string | undefined;
  readonly triggerId: string | undefined;
  /** On the Home tab, or in a window above it: no message can be shown there. */
  readonly isAtHome?: boolean;
  readonly responseUrl: string | undefined;
  /** Stays the same if Slack delivers the interaction again. */
  readonly deliveryId: string;
  readonly receipt: Pick<Receipt, 'acknowledge' | 'isAnsweredWith'>;
  /** The form that was submitted. */
  readonly form?: FormView;
  /** On the monotonic clock; only of a form. */
  readonly receivedAt?: number;
  /** A button that opens a command's form, also if nothing is missing. */
  readonly opensForm?: boolean;
}

/**
 * The acknowledgement that Slack expects within three seconds. It is sent once the request is stored, so that
 * another replica answers it if this one dies. If that takes too long, the request is refused and never runs:
 * if this replica died, nobody would hear of it.
 */
export class Receipt {
  readonly #send: (body?: Acknowledgement) => Promise<void>;
  readonly #render: ((card: Card) => Acknowledgement) | undefined;
  #told: Promise<boolean> | undefined;
  #answer: Card | undefined;
  #isRefused = false;
  #body: Acknowledgement | undefined;
  readonly #outcome = Promise.withResolvers<boolean>();

  /** `render`: a card as the acknowledgement's body. Absent for buttons: Slack shows nothing of it then. */
  constructor(send: (body?: Acknowledgement) => Promise<void>, render?: (card: Card) => Acknowledgement) {
    this.#send = send;
    this.#render = render;
  }

  /**
   * Tells Slack that we have the request. Returns false if Slack can't be told or the request was refused:
   * the person sees that, and nothing may run. Safe to repeat.
   */
  acknowledge(body?: Acknowledgement): Promise<boolean> {
    if (this.#told === undefined) {
      this.#body = body;
      this.#told = this.#send(body).then(
        () => true,
        () => false,
      );
    }
    this.#outcome.resolve(this.#told);
    return this.#told;
  }

  /** Waits for what Slack is told of the first delivery of the same request. */
  async follow(first: Receipt | undefined): Promise<void> {
    if (first === undefined) await this.acknowledge();
    else if (await first.#outcome.promise) await this.acknowledge(first.#body);
    else this.#told ??= Promise.resolve(false);
  }

  /** Records the answer that is about to be sent. False if the person was already told it took too long. */
  isAnsweredWith(card: Card): boolean {
    this.#answer = card;
    return !this.#isRefused;
  }

  /** Refuses the request as too slow, unless Slack was already told. An answer in flight is sent along. */
  async refuse(tooSlow: Card): Promise<void> {
    if (this.#told !== undefined || (this.#answer !== undefined && this.#render === undefined)) {
      await this.acknowledge();
      return;
    }
    this.#isRefused = this.#answer === undefined;
    this.#told = Promise.resolve(false);
    // Without an acknowledgement, Slack itself tells the person that the app didn't respond.
    if (this.#render !== undefined)
      await this.#send(this.#render(this.#answer ?? tooSlow)).catch(() => undefined);
    this.#outcome.resolve(false);
  }
}

/**
 * Reads a submitted form, acknowledges it and runs its command. Reading the fields needs no calls, so the
 * acknowledgement can already say what is wrong. A form that is delivered twice is read twice but runs once.
 */
export async function answerSubmission(
  context: SlackContext,
  submission: ViewSubmission,
  receipt: Receipt,
): Promise<void> {
  const { view, user } = submission;
  const receivedAt = context.clock.monotonic();
  const claimedUser = { user: user.id, team: user.team_id };
  const triggerId = submission.trigger_id ?? `${view.id} ${view.hash ?? ''}`;
  const deliveryId = createDeliveryId({ trigger: triggerId, team: user.team_id ?? '', user: user.id });
  const read = await readSubmission(context, submission, deliveryId);
  const { reading, actor } = read;
  if (reading.kind !== 'ready') {
    await receipt.acknowledge(acknowledgementFor(reading, view));
    return;
  }
  if (actor === undefined || !(await isFirstDelivery(context, deliveryId, receipt))) return;
  const interaction: Interaction = {
    claimedUser,
    channel: read.channel,
    thread: read.thread,
    triggerId: submission.trigger_id,
    responseUrl: context.responseUrls.get(view.id),
    deliveryId,
    receipt,
    form: view,
    receivedAt,
  };
  await reportErrors(context, interaction, () => runCommand(context, interaction, reading, actor));
}

interface ReadSubmission {
  readonly reading: ParseResult;
  readonly actor?: Actor;
  readonly channel?: string | undefined;
  readonly thread?: string | undefined;
}

/** Slack waits three seconds for the acknowledgement, and the membership check comes first. */
const memberCheckTimeoutMs = 2_000;

async function readSubmission(
  context: SlackContext,
  submission: ViewSubmission,
  deliveryId: string,
): Promise<ReadSubmission> {
  try {
    const found =
      submission.view.callback_id === formCallbackId ? commandFromForm(context, submission.view) : undefined;
    if (found === undefined) throw unknownForm();
    const claimedUser = { user: submission.user.id, team: submission.user.team_id };
    const actor = await waitAtMost(context.clock, memberCheckTimeoutMs, context.members.check(claimedUser));
    if (actor === undefined) throw memberCheckTimeout();
    return {
      reading: context.dispatcher.parseFields(found.command, found.given, actor),
      actor,
      channel: found.channel,
      thread: found.thread,
    };
  } catch (error) {
    const fault = isKnownError(error) ? error : internalError('reading the form');
    return { reading: { kind: 'answer', card: errorCard(fault, requestIdOf(deliveryId)) } };
  }
}

/** The command that a form belongs to, and the values of its fields. */
export function commandFromForm(
  context: SlackContext,
  view: FormView,
): Pick<Form, 'command' | 'given' | 'channel' | 'thread'> | undefined {
  const metadata = readMetadata(view);
  const command = context.dispatcher.commands.find(({ name }) => name === metadata?.command);
  if (metadata === undefined || command === undefined) return undefined;
  const { channel, thread } = metadata;
  return { command, given: readForm(command, view), channel, thread };
}

function unknownForm(): ChatelaineError {
  return new ChatelaineError({
    code: 'unknown-command',
    doing: 'reading the form',
    wrong: 'this form is from an older version of Chatelaine',
    state: 'Nothing was run.',
    next: 'Type the command again for a new one.',
  });
}

function memberCheckTimeout(): ChatelaineError {
  return new ChatelaineError({
    code: 'slack-unreachable',
    doing: 'checking who asks',
    wrong: 'Slack didn’t confirm in time who you are',
    state: 'Nothing was read or changed.',
    next: 'Ask again in a moment. The same command works in a terminal, without Slack.',
  });
}

function acknowledgementFor(
  reading: Exclude<ParseResult, { kind: 'ready' }>,
  view: FormView,
): Acknowledgement {
  if (reading.kind === 'answer') return replaceForm(reading.card);
  const { problems, why } = reading;
  const hasProblems = Object.keys(problems).length > 0;
  return errorsAt(view, hasProblems ? problems : { '': plainText(why) }) ?? replaceForm(reading.card);
}

/**
 * Keeps the form open, with problems by field; those of none are at the first field. Slack itself keeps what was entered, so
 * none of it is sent or stored once more. Undefined if the form has no fields.
 */
function errorsAt(view: FormView, problems: Readonly<Record<string, string>>): Acknowledgement | undefined {
  const blocks = inputBlockIds(view);
  const errors: Record<string, string> = {};
  for (const [key, problem] of Object.entries(problems)) {
    const block = blocks.find((id) => parseFieldKey(id) === key) ?? blocks[0];
    if (block !== undefined) errors[block] ??= errorText(problem);
  }
  return Object.keys(errors).length === 0 ? undefined : { response_action: 'errors', errors };
}

/** Replaces the form with a card, without its buttons: a modal has no message to reply to. */
export function replaceForm(card: Card): Acknowledgement {
  return { response_action: 'update', view: windowOf({ ...card, actions: [] }, 'Not run') };
}

function windowOf(card: Card, title: string): ModalView {
  return {
    type: 'modal',
    title: { type: 'plain_text', text: title, emoji: false },
    close: { type: 'plain_text', text: 'Close', emoji: false },
    blocks: [...renderCard(card).blocks],
  };
}

export function replyOnlyToThem(card: Card): Acknowledgement {
  return { response_type: 'ephemeral', ...renderCard(card) };
}

const InputBlock = z.object({ type: z.literal('input'), block_id: z.string() });

/** Slack rejects errors for blocks that the view doesn't have, and shows the person an error of its own. */
function inputBlockIds(view: FormView): readonly string[] {
  return view.blocks
    .map((block) => InputBlock.safeParse(block))
    .filter((read) => read.success)
    .map(({ data }) => data.block_id);
}

function errorText(problem: string): string {
  const text = renderPlain(problem, 300);
  return text === '' ? 'This is not right yet.' : text;
}

/** Reports errors to the person: ours in their own words, anything else as an internal error. */
export async function reportErrors(
  context: SlackContext,
  interaction: Interaction,
  handle: () => Promise<void>,
): Promise<void> {
  try {
    await handle();
  } catch (error) {
    const fault = isKnownError(error) ? error : internalError('answering');
    context.log[isKnownError(error) ? 'info' : 'error'](
      {
        requestId: requestIdOf(interaction.deliveryId),
        actor: interaction.claimedUser.user,
        code: fault.code,
        reason: describeUnknown(error),
      },
      'request refused',
    );
    if (isKnownError(error, 'slack-unreachable') && (await isAnsweredElsewhere(context, interaction))) return;
    await replyPrivately(context, interaction, errorCard(fault, requestIdOf(interaction.deliveryId)));
  }
}

const refusalTimeoutMs = 1_000;

/** Slack may deliver a request to two replicas. What failed here for a moment may have worked there. */
async function isAnsweredElsewhere(
  { dispatcher, clock }: SlackContext,
  { claimedUser: { user }, deliveryId }: Interaction,
): Promise<boolean> {
  const actor = { id: user, name: user, surface: 'slack' } as const;
  const refusing = dispatcher.refuse({ actor, replyTo: { surface: 'slack', user }, deliveryId });
  const isOurs = await waitAtMost(
    clock,
    refusalTimeoutMs,
    refusing.catch(() => true),
  );
  return isOurs === false;
}

async function replyPrivately(context: SlackContext, interaction: Interaction, card: Card): Promise<void> {
  const { claimedUser, channel, thread, responseUrl, deliveryId, receipt } = interaction;
  // Two replicas that have the same answer to the same request tell it once.
  const name = `${deliveryId} ${plainText(card.title)}`;
  if (!receipt.isAnsweredWith(card) || (await isShownAtHome(context, interaction, card))) return;
  await context.notify({ user: claimedUser.user, channel, thread, responseUrl, name }, card, context.signal);
}

/** False if it was asked elsewhere, or too long ago for a window: then it comes as a message. */
async function isShownAtHome(
  { call }: SlackContext,
  { isAtHome = false, triggerId }: Interaction,
  card: Card,
): Promise<boolean> {
  if (!isAtHome || triggerId === undefined) return false;
  return call('views.open', { trigger_id: triggerId, view: windowOf(card, 'Chatelaine') }).then(
    () => true,
    () => false,
  );
}

export function placeKey({ channel, user }: { readonly channel: string; readonly user: string }): string {
  return `${channel}/${user}`;
}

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
    context.responseUrls.set(placeKey({ channel, user: actor.id }), responseUrl);
  const request = {
    command: ready.command,
    given: ready.given,
    actor,
    replyTo: replyTargetOf(interaction),
    deliveryId: interaction.deliveryId,
    signal: context.signal,
  };
  let kept: StoredRequest | undefined;
  try {
    kept = await context.dispatcher.receive(request);
  } catch (error) {
    if (!isKnownError(error)) throw error;
    const card = refusedCard(request, error, requestIdOf(interaction.deliveryId));
    return replyPrivately(context, interaction, card);
  }
  const { form, receipt } = interaction;
  const patience = patienceFor(context, interaction);
  if (kept === undefined) {
    // Another replica has it, and what that one says of a form must come first: this closes it.
    if (patience > 0) await context.clock.sleep(patience, context.signal).catch(() => undefined);
    await receipt.acknowledge();
  } else if (form !== undefined && patience > 0) {
    await context.waitForTurn();
    await runSubmitted(context, { ...interaction, form }, request, kept);
  } else if (await receipt.acknowledge()) {
    await context.waitForTurn();
    const { card } = await context.dispatcher.run({ ...request, signal: signalOf(context, kept) });
    await showAnswer(context, interaction, kept, card);
  } else {
    await showAnswer(context, { ...interaction, receipt: noReceipt }, kept, unacknowledgedCard(request));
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
const noReceipt: Interaction['receipt'] = { acknowledge: async () => true, isAnsweredWith: () => true };

/** Slack waits three seconds, and what was refused is first forgotten. */
const formPatienceMs = 1_800;

/** How much longer a form can stay open. */
function patienceFor({ clock }: SlackContext, { receivedAt }: Interaction): number {
  return receivedAt === undefined ? 0 : Math.max(0, receivedAt + formPatienceMs - clock.monotonic());
}

/**
 * Acknowledges a form, which closes it, only when its command is about to change something, so that a refusal is shown in the
 * form and nothing has to be entered again. A refusal that takes longer comes with a button that opens the form as it was.
 */
async function runSubmitted(
  context: SlackContext,
  interaction: Interaction & { readonly form: FormView },
  request: DispatchRequest,
  kept: StoredRequest,
): Promise<void> {
  const { receipt, form } = interaction;
  let isClosed = false;
  const close = (): Promise<boolean> => {
    isClosed = true;
    return receipt.acknowledge();
  };
  const signal = signalOf(context, kept);
  const running = context.dispatcher.run({ ...request, signal, mayBegin: close });
  const early = await waitAtMost(context.clock, patienceFor(context, interaction), running);
  // After an abort another replica has the last word.
  if (early?.refusal !== undefined && !isClosed && !signal.aborted) {
    // First, or another replica would run later what the person thinks was refused.
    await closeKept(context, kept);
    const isShown = await receipt.acknowledge(refusalIn(form, request, early.refusal));
    // Any later, a replica that has a copy may have closed the form.
    if (isShown && patienceFor(context, interaction) > 0) return;
  }
  const isAcknowledged = await close();
  const card = lateCard(request, await running, isAcknowledged);
  await showAnswer(context, { ...interaction, receipt: noReceipt }, kept, card);
}

/** The answer to a form, as a message. */
function lateCard(
  request: DispatchRequest,
  { card, refusal }: Answer,
  isAcknowledged: boolean,
): Card | undefined {
  if (card === undefined || refusal === undefined) return card;
  // What has no journal, and was refused here, may have worked in another replica.
  return isAcknowledged || isJournaled(request.command) ? withForm(card, request) : undefined;
}

/** Keeps the form open, with the refusal at the field that it is about. */
function refusalIn(form: FormView, { command }: DispatchRequest, error: ChatelaineError): Acknowledgement {
  const { wrong, next, argument = command.positional[0] ?? '' } = error;
  const problem = `${sentence(wrong)} ${next}`.replaceAll('`', '');
  return errorsAt(form, { [argument]: problem }) ?? replaceForm(errorCard(error));
}

function withForm(card: Card, { command, given }: DispatchRequest): Card {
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

function signalOf(context: SlackContext, kept: StoredRequest): AbortSignal {
  return AbortSignal.any([context.signal, kept.signal]);
}

/** Answers a request that was received by a replica that has since died. */
export async function answerKept(context: SlackContext, kept: StoredRequest): Promise<void> {
  const interaction: Interaction = {
    claimedUser: { user: kept.actor.id },
    channel: kept.replyTo['channel'],
    thread: kept.replyTo['thread'],
    triggerId: undefined,
    responseUrl: undefined,
    deliveryId: kept.requestId,
    receipt: noReceipt,
  };
  const card = kept.answer ?? (await context.dispatcher.resume(kept, signalOf(context, kept))).card;
  await showAnswer(context, interaction, kept, card);
}

/** Sends the answer to that person only. An operation shows its own card. */
async function showAnswer(
  context: SlackContext,
  interaction: Interaction,
  kept: StoredRequest,
  card: Card | undefined,
): Promise<void> {
  // Whatever this answer says, another replica takes the request over.
  if (context.signal.aborted) return;
  try {
    if (card !== undefined) {
      await kept.keepAnswer(card);
      await replyPrivately(context, interaction, card);
    }
  } catch (error) {
    if (!isKnownError(error, 'lease-lost', 'stopping')) throw error;
    return;
  }
  await closeKept(context, kept);
}

/** What another replica has taken over is answered there, so nobody is told of it here. */
async function closeKept(context: SlackContext, kept: StoredRequest): Promise<void> {
  try {
    // Slack may have been unreachable until this replica was stopped.
    if (!context.signal.aborted) await kept.close();
  } catch (error) {
    if (!isKnownError(error, 'lease-lost', 'stopping')) throw error;
  }
}

/** A button on a card, or a choice in a form. The command runs with the rights of whoever pressed it. */
export async function answerAction(
  context: SlackContext,
  payload: BlockActions,
  receipt: Receipt,
): Promise<void> {
  const deliveryId = createDeliveryId({
    trigger: payload.trigger_id,
    team: payload.user.team_id ?? '',
    user: payload.user.id,
  });
  const [action] = payload.actions;
  if (action === undefined || !(await isFirstDelivery(context, deliveryId, receipt))) return;
  if (payload.view !== undefined && action.action_id.startsWith(fieldPrefix)) {
    // Acknowledged right away: nothing is lost if this replica dies.
    await receipt.acknowledge();
    await updateForm(context, payload.view, action.action_id);
  } else if (action.action_id.startsWith(linkActionPrefix)) {
    await receipt.acknowledge();
  } else if (action.value !== undefined) {
    const opensForm = action.action_id.startsWith(formActionPrefix);
    const interaction = { ...interactionFromAction(payload, deliveryId), receipt, opensForm };
    if (action.action_id === detailsAction) await showDetails(context, interaction, action.value);
    else await answerLine(context, interaction, [], currentButtonCommand(action.text?.text, action.value));
  }
}

/** Whoever sees a card may see its details: they are in the message. */
async function showDetails(context: SlackContext, interaction: Interaction, value: string): Promise<void> {
  await interaction.receipt.acknowledge();
  const text = unpackDetails(value);
  if (text === undefined) return;
  const view = renderDetails(text);
  await reportErrors(context, interaction, async () => {
    await context.call('views.open', { trigger_id: interaction.triggerId, view }).catch((error: unknown) => {
      throw slackFault(toSlackError(error), 'showing the details', 'Nothing changed.');
    });
  });
}

/** Updates a form after a choice that others depend on. Properties of another secret are deselected. */
async function updateForm(context: SlackContext, view: FormView, actionId: string): Promise<void> {
  const found = commandFromForm(context, view);
  if (found === undefined) return;
  const { command, given, channel, thread } = found;
  // The form holds a key that somebody pasted. Filling it in again would send it once more.
  if (refusalForPastedKeys(given) !== undefined) return;
  const chosen = fieldsOf(command).find(({ key }) => key === parseFieldKey(actionId));
  const why = chosen?.kind === 'target' ? 'The properties are those of the secret chosen.' : '';
  await context
    .call('views.update', {
      view_id: view.id,
      hash: view.hash,
      view: buildForm({ command, given, why, problems: {}, channel, thread }),
    })
    .catch((error: unknown) => context.log.info({ code: toSlackError(error).code }, 'form not updated'));
}

/**
 * Answers the text of a slash command or a button: checks who is asking, parses the text with that person's
 * rights, then runs the command, opens a form for what is missing, or replies. Never throws.
 */
export async function answerLine(
  context: SlackContext,
  interaction: Interaction,
  leadingWords: readonly string[],
  line: string,
): Promise<void> {
  await reportErrors(context, interaction, async () => {
    // Checked before splitting, because a line that can't be split may contain a key, too.
    const refusal = pastedKeyRefusal(line);
    if (refusal !== undefined) return replyPrivately(context, interaction, refusal);
    const actor = await context.members.check(interaction.claimedUser);
    const split = splitWords(line);
    if ('refusal' in split) throw split.refusal;
    const reading = context.dispatcher.parse([...leadingWords, ...split.words], actor, (index) =>
      split.quoted.has(index - leadingWords.length),
    );
    if (reading.kind === 'answer') await replyPrivately(context, interaction, reading.card);
    else if (reading.kind === 'ask') await openForm(context, interaction, reading, [...leadingWords, line]);
    else if (interaction.opensForm === true)
      await openForm(context, interaction, { ...complete, ...reading }, [line]);
    else await runCommand(context, interaction, reading, actor);
  });
}

/** Opens the form of a command for a shortcut. A secret that its message names is filled in. */
export async function answerShortcut(
  context: SlackContext,
  shortcut: Shortcut,
  receipt: Receipt,
): Promise<void> {
  const { user, trigger_id: trigger, message } = shortcut;
  const deliveryId = createDeliveryId({ trigger, team: user.team_id ?? '', user: user.id });
  if (!(await isFirstDelivery(context, deliveryId, receipt))) return;
  // Nothing is lost if this replica dies: no form opens, and whoever waits for it asks again.
  await receipt.acknowledge();
  const interaction: Interaction = {
    claimedUser: { user: user.id, team: user.team_id },
    channel: shortcut.channel?.id,
    triggerId: trigger,
    responseUrl: shortcut.response_url,
    deliveryId,
    receipt,
  };
  await reportErrors(context, interaction, async () => {
    const { dispatcher, members } = context;
    const words = commandOfShortcut(shortcut.callback_id);
    const actor = await members.check(interaction.claimedUser);
    const reading = dispatcher.parse(words, actor);
    if (reading.kind === 'answer') return replyPrivately(context, interaction, reading.card);
    // All of these commands need a target, so none of them runs at once.
    if (reading.kind !== 'ask') throw unknownForm();
    const quoted = (message?.attachments ?? []).flatMap(({ title, text, fallback }) => [
      title,
      text,
      fallback,
    ]);
    const target = dispatcher.secretNamedIn([message?.text ?? '', ...quoted].join('\n'), actor);
    const filled = target === undefined ? {} : { given: { ...reading.given, target }, why: '' };
    await openForm(context, interaction, { ...reading, ...filled }, words);
  });
}

/** `secret_rotate`, or `message_secret_rotate` for the one in a message's menu, is `secret rotate`. */
export function commandOfShortcut(callbackId: string): readonly string[] {
  return callbackId.replace(/^message_/, '').split('_');
}

type Ask = Pick<Extract<ParseResult, { kind: 'ask' }>, 'command' | 'given' | 'why' | 'problems' | 'card'>;

/** The rest of a form in which nothing is missing. */
const complete: Omit<Ask, 'command' | 'given'> = {
  why: '',
  problems: {},
  card: { state: 'failure', isQuiet: true, title: 'The form didn’t open', lines: ['Nothing changed.'] },
};

const OpenedView = z.object({ view: z.object({ id: z.string() }) });

/**
 * Opens a form for what is missing. Everything it needs is already known, so it opens complete. A trigger id
 * works once and for three seconds, and a message has none: then the person gets a card with a button that opens it.
 */
async function openForm(
  context: SlackContext,
  interaction: Interaction,
  ask: Ask,
  asked: readonly string[],
): Promise<void> {
  const { command, given, why, problems } = ask;
  const { channel, thread } = interaction;
  const view = buildForm({ command, given, why, problems, channel, thread });
  try {
    if (interaction.triggerId === undefined) throw new Error('no trigger');
    const opened = OpenedView.safeParse(
      await context.call('views.open', { trigger_id: interaction.triggerId, view }),
    );
    if (opened.success && interaction.responseUrl !== undefined) {
      context.responseUrls.set(opened.data.view.id, interaction.responseUrl);
    }
  } catch (error) {
    context.log.info({ code: toSlackError(error).code, command: command.name }, 'form not opened');
    const actions = [{ label: 'Fill in the form', command: asked.join(' ').trim(), opensForm: true }];
    await replyPrivately(context, interaction, { ...ask.card, actions });
  }
}

function interactionFromAction(payload: BlockActions, deliveryId: string): Omit<Interaction, 'receipt'> {
  return {
    claimedUser: { user: payload.user.id, team: payload.user.team_id },
    channel: payload.channel?.id,
    thread: payload.container?.thread_ts,
    triggerId: payload.trigger_id,
    isAtHome: payload.view !== undefined,
    responseUrl: payload.response_url,
    deliveryId,
  };
}

/** Slack waits three seconds for the options of a select. */
const optionsTimeoutMs = 2_500;

/** The options of a select, or none if they can't be found in time. Never throws. */
export async function findChoices(
  context: SlackContext,
  suggestion: BlockSuggestion,
): Promise<{ options: unknown[] }> {
  const none = { options: [] };
  const found = commandFromForm(context, suggestion.view);
  const field = parseFieldKey(suggestion.action_id);
  if (found === undefined || field === undefined) return none;
  const { user } = suggestion;
  const finished = new AbortController();
  const signal = AbortSignal.any([context.signal, finished.signal]);
  const choosing = async (): Promise<{ options: unknown[] }> => {
    const actor = await context.members.check({ user: user.id, team: user.team_id });
    const choices = await context.dispatcher.choices({
      command: found.command,
      field,
      given: found.given,
      typed: suggestion.value,
      actor,
      limit: maxOptions,
      call: { signal, requestId: requestIdOf(suggestion.view.id), actor },
    });
    return { options: toOptions(choices) };
  };
  try {
    return (await waitAtMost(context.clock, optionsTimeoutMs, choosing())) ?? none;
  } catch (error) {
    context.log.info(
      { reason: describeUnknown(error), command: found.command.name },
      'options of a select not found',
    );
    return none;
  } finally {
    finished.abort(new Error('answered'));
  }
}

/** The last option says how many names are too long to be options, so that nobody thinks they don't exist. */
function toOptions(choices: readonly { value: string; label: string }[]): unknown[] {
  const options = choices
    .map(({ value, label }) => toOption(value, label))
    .filter((option) => option !== undefined);
  const left = choices.length - options.length;
  if (left === 0) return options.slice(0, maxOptions);
  const mark = toOption('…', `… ${left} more, too long for this list: type them in the command`);
  return [...options.slice(0, maxOptions - 1), mark];
}
