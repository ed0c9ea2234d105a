/** Simulates a user who clicks a button, selects an option or uses a shortcut. */

import { type ActContext, payloadBase, type Seen } from './act.ts';
import { checkSuggestions, checkView } from './block-kit.ts';
import type { Origin } from './handouts.ts';
import { messageObject } from './methods-chat.ts';
import { viewObject } from './methods-views.ts';
import { type Chosen, elementsOf, isEmpty, type Option, ownOptions, stateFor } from './modals.ts';
import { malformed, SlackError } from './read-call.ts';
import {
  actionIdOf,
  type Block,
  type ElementState,
  type Fields,
  isFields,
  listOf,
  type OpenView,
  type StoredMessage,
  stringOf,
} from './shapes.ts';
import { latestVersion } from './workspace.ts';

/** Clicks a button or selects an option. The result says whether the app acknowledged it. */
export async function press(context: ActContext, pressing: Pressing): Promise<Seen> {
  const pointed = pointAt(context, pressing);
  const chosen =
    'view' in pointed.place
      ? await keepValues(context, pointed.place.view, pointed, pressing)
      : chosenState(context, pointed, pressing);
  const payload = {
    ...payloadBase(context, pressing.user),
    type: 'block_actions',
    ...placePayload(context, pressing.user, pointAt(context, pressing)),
    actions: [actionOf(pointed, chosen)],
  };
  const { kind, tookMs } = await context.delivery.send('interactive', payload);
  const view = context.modals.of(pressing.user);
  return { kind, tookMs, view };
}

export interface UsingShortcut {
  readonly user: string;
  readonly callbackId: string;
  /** The message that the shortcut is used on. Absent for a global shortcut. */
  readonly message?: { readonly channel: string; readonly ts: string };
}

/** Uses a global or message shortcut. Throws if the app doesn't have it. */
export async function useShortcut(
  context: ActContext,
  { user, callbackId, message }: UsingShortcut,
): Promise<Seen> {
  const type = message === undefined ? 'global' : 'message';
  const { shortcuts = [] } = context.workspace.seed.app;
  if (!shortcuts.some((each) => each.type === type && each.callbackId === callbackId))
    throw new Error(`there is no ${type} shortcut ${callbackId}`);
  const place = message === undefined ? undefined : placeOf(context, { user, message });
  const payload = {
    ...payloadBase(context, user),
    callback_id: callbackId,
    action_ts: (Date.now() / 1000).toFixed(6),
    ...(place === undefined || 'view' in place
      ? { type: 'shortcut', trigger_id: context.handouts.triggerId({ user, channel: '' }) }
      : { type: 'message_action', ...messagePlace(context, user, place.message) }),
  };
  const { kind, tookMs } = await context.delivery.send('interactive', payload);
  return { kind, tookMs, view: context.modals.of(user) };
}

function messagePlace(context: ActContext, user: string, message: StoredMessage): Fields {
  const { handouts, workspace } = context;
  const origin: Origin = { user, channel: message.channel, message: message.ts };
  return {
    trigger_id: handouts.triggerId(origin),
    response_url: context.url() + handouts.responseUrl('actions', workspace.seed.team.id, origin),
    channel: { id: message.channel, name: workspace.channel(message.channel)?.name ?? '' },
    message_ts: message.ts,
    message: messageObject(context, message),
  };
}

function chosenState(context: ActContext, { element }: Pointed, { value }: Pressing): Fields {
  if (element.type === 'button') return {};
  return stateFor(element, value ?? null, suggestedFor(context, element));
}

/** Stores the values entered in the view so far, including this selection. Returns the selected element's state. */
async function keepValues(
  context: ActContext,
  view: OpenView,
  pointed: Pointed,
  pressing: Pressing,
): Promise<Fields> {
  const { block, element } = pointed;
  const isState = element.type !== 'button';
  const name = block.type === 'input' ? (block.block_id ?? '') : actionIdOf(element);
  const chosen = isState ? { [name]: pressing.value ?? null } : {};
  const filled = await fill(context, view, { ...pressing.values, ...chosen });
  if (!isState) return chosenState(context, pointed, pressing);
  return filled.values[block.block_id ?? '']?.[actionIdOf(element)] ?? {};
}

/** Returns the payload fields that identify the message or view, with the IDs that the app needs to respond. */
function placePayload(context: ActContext, user: string, { place }: Pointed): Fields {
  if ('view' in place) {
    const { view } = place;
    const trigger_id = context.handouts.triggerId({ user, channel: '' });
    return { trigger_id, container: { type: 'view', view_id: view.id }, view: viewObject(context, view) };
  }
  const { message } = place;
  const ephemeral = message.onlyFor !== undefined;
  const { message: content, message_ts: _, ...common } = messagePlace(context, user, message);
  return {
    ...common,
    container: {
      type: 'message',
      message_ts: message.ts,
      channel_id: message.channel,
      thread_ts: message.threadTs,
      is_ephemeral: ephemeral,
    },
    // The payload of an ephemeral message doesn't contain the message.
    ...(ephemeral ? {} : { message: content }),
    state: { values: {} },
  };
}

function actionOf({ block, element }: Pointed, chosen: Fields): Fields {
  const shown =
    element.type === 'button' ? { text: element['text'] } : { placeholder: element['placeholder'] };
  return {
    type: element.type,
    action_id: element['action_id'],
    block_id: block.block_id,
    ...shown,
    value: element['value'],
    style: element['style'],
    ...chosen,
    action_ts: (Date.now() / 1000).toFixed(6),
  };
}

export interface Submitting {
  readonly user: string;
  /** Default: the view that the user has open. */
  readonly viewId?: string;
  readonly values?: Filled;
}

const trouble = { '': 'We had some trouble connecting. Try again?' };

/** Fills in and submits a modal. If Slack's own validation fails, the app receives nothing. */
export async function submit(context: ActContext, submitting: Submitting): Promise<Seen> {
  const shown = openView(context, submitting);
  const filled = await fill(context, shown, submitting.values ?? {});
  const errors = incomplete(filled);
  if (Object.keys(errors).length > 0) {
    context.modals.setErrors(filled, errors);
    return seen(context, submitting.user, { kind: 'incomplete', tookMs: 0 });
  }
  const delivered = await context.delivery.send('interactive', {
    ...payloadBase(context, submitting.user),
    type: 'view_submission',
    trigger_id: context.handouts.triggerId({ user: submitting.user, channel: '' }),
    view: viewObject(context, filled),
    response_urls: [],
  });
  if (delivered.kind !== 'acknowledged') {
    context.modals.setErrors(context.modals.find(filled.id) ?? filled, trouble);
    return seen(context, submitting.user, delivered);
  }
  const kind = answerView(context, filled, delivered.payload);
  return seen(context, submitting.user, { kind, tookMs: delivered.tookMs });
}

function openView(context: ActContext, { user, viewId }: Submitting): OpenView {
  const view = viewId === undefined ? context.modals.of(user) : context.modals.find(viewId);
  if (view === undefined || view.user !== user) throw new Error('no such view is open');
  return view;
}

function seen(context: ActContext, user: string, { kind, tookMs }: Seen): Seen {
  const view = context.modals.of(user);
  return { kind, tookMs, view };
}

/** Returns the errors of Slack's own field validation, by block ID. */
function incomplete(view: OpenView): Readonly<Record<string, string>> {
  const errors: Record<string, string> = {};
  for (const block of view.definition.blocks) {
    const { element } = block;
    if (block.type !== 'input' || !isFields(element)) continue;
    const state = view.values[block.block_id ?? '']?.[actionIdOf(element)];
    const problem = isEmpty(state)
      ? block['optional'] === true
        ? undefined
        : 'Please complete this required field.'
      : lengthProblem(element, state);
    if (problem !== undefined) errors[block.block_id ?? ''] = problem;
  }
  return errors;
}

function lengthProblem(element: Fields, state: ElementState | undefined): string | undefined {
  const value = state?.['value'];
  if (typeof value !== 'string') return undefined;
  if (element['type'] === 'number_input') return numberProblem(element, value);
  const { min_length: least, max_length: most } = element as { min_length?: number; max_length?: number };
  if (least !== undefined && value.length < least) return `Please enter at least ${least} characters.`;
  if (most !== undefined && value.length > most) return `Please enter at most ${most} characters.`;
  return undefined;
}

function numberProblem(element: Fields, value: string): string | undefined {
  const given = Number(value);
  const form = element['is_decimal_allowed'] === true ? /^-?\d+(\.\d+)?$/ : /^-?\d+$/;
  if (!form.test(value)) return 'Please enter a valid number.';
  if (element['min_value'] !== undefined && given < Number(element['min_value'])) {
    return `Please enter a number of at least ${stringOf(element['min_value'])}.`;
  }
  if (element['max_value'] !== undefined && given > Number(element['max_value'])) {
    return `Please enter a number of at most ${stringOf(element['max_value'])}.`;
  }
  return undefined;
}

/** Applies the acknowledgement's `response_action` to the submitted modal. */
function answerView(context: ActContext, submitted: OpenView, answer: Fields): Seen['kind'] {
  const view = context.modals.find(submitted.id);
  if (view === undefined) return 'acknowledged';
  const act = actions[stringOf(answer['response_action'] ?? 'close')];
  try {
    if (act === undefined) throw malformed('invalid_response_action');
    act(context, view, answer);
    return 'acknowledged';
  } catch (error) {
    if (!(error instanceof SlackError)) throw error;
    context.modals.setErrors(view, trouble);
    return 'invalid_response';
  }
}

const actions: Readonly<Record<string, (context: ActContext, view: OpenView, answer: Fields) => void>> = {
  close: ({ modals }, { user }) => modals.close(user),
  errors: ({ modals }, view, answer) => modals.setErrors(view, readErrors(view, answer['errors'])),
  update: ({ modals }, view, answer) => void modals.update(view.id, checkView(answer['view'])),
};

/** Errors must refer to existing input blocks. Otherwise Slack rejects the whole response. */
function readErrors(view: OpenView, errors: unknown): Readonly<Record<string, string>> {
  if (!isFields(errors) || Object.keys(errors).length === 0) throw malformed('invalid_errors');
  const inputs = new Set(
    view.definition.blocks.filter(({ type }) => type === 'input').map((block) => block.block_id),
  );
  for (const [block, problem] of Object.entries(errors)) {
    if (!inputs.has(block) || typeof problem !== 'string') throw malformed('invalid_errors');
  }
  return errors as Readonly<Record<string, string>>;
}

export interface Suggesting extends Omit<Pressing, 'value' | 'values'> {
  /** The text typed so far. */
  readonly value: string;
}

/** The options that the user sees under the field, or the reason why there are none. */
export interface Suggested {
  readonly kind:
    | 'options'
    | 'too_short'
    | 'closed'
    | 'operation_timeout'
    | 'dispatch_failed'
    | 'invalid_response';
  readonly options: readonly Option[];
}

/** The options suggested for each element so far. Users can only choose from these. */
const offered = new WeakMap<ActContext['workspace'], Map<string, readonly Option[]>>();

/** Returns all options suggested for an element so far. */
function suggestedFor({ workspace }: ActContext, element: Block): readonly Option[] {
  return offered.get(workspace)?.get(actionIdOf(element)) ?? [];
}

/** Asks the app for options. It has three seconds to answer. */
export async function suggest(context: ActContext, suggesting: Suggesting): Promise<Suggested> {
  if (isGone(context, suggesting)) return { kind: 'closed', options: [] };
  const pointed = pointAt(context, suggesting);
  const least =
    typeof pointed.element['min_query_length'] === 'number' ? pointed.element['min_query_length'] : 3;
  if (suggesting.value.length < least) return { kind: 'too_short', options: [] };
  const payload = {
    ...payloadBase(context, suggesting.user),
    type: 'block_suggestion',
    action_id: pointed.element['action_id'],
    block_id: pointed.block.block_id,
    value: suggesting.value,
    ...suggestionPlace(context, pointed),
  };
  const delivered = await context.delivery.send('interactive', payload);
  if (delivered.kind !== 'acknowledged') return { kind: delivered.kind, options: [] };
  return remember(context, pointed.element, readSuggestions(delivered.payload));
}

/**
 * Whether the field no longer exists. The user can submit the modal, or the app can replace the field, during a
 * search.
 */
function isGone({ modals }: ActContext, { viewId, blockId }: Suggesting): boolean {
  if (viewId === undefined) return false;
  const blocks = modals.find(viewId)?.definition.blocks ?? [];
  return !blocks.some(({ block_id: id }) => blockId === undefined || id === blockId);
}

function suggestionPlace(context: ActContext, { place }: Pointed): Fields {
  if ('view' in place) {
    return { container: { type: 'view', view_id: place.view.id }, view: viewObject(context, place.view) };
  }
  const { channel, ts } = place.message;
  return {
    container: { type: 'message', message_ts: ts, channel_id: channel },
    channel: { id: channel },
    message: messageObject(context, place.message),
  };
}

function readSuggestions(answer: Fields): Suggested {
  const errors = checkSuggestions(answer);
  if (errors.length > 0) {
    malformed('invalid_suggestions', { errors });
    return { kind: 'invalid_response', options: [] };
  }
  return { kind: 'options', options: listOf(answer['options']) as readonly Option[] };
}

function remember({ workspace }: ActContext, element: Block, suggested: Suggested): Suggested {
  const known = offered.get(workspace) ?? new Map<string, readonly Option[]>();
  const id = actionIdOf(element);
  known.set(id, [...suggested.options, ...(known.get(id) ?? [])]);
  offered.set(workspace, known);
  return suggested;
}

/** A button click or a selection, in a message or a view. */
export interface Pressing {
  readonly user: string;
  readonly message?: { readonly channel: string; readonly ts: string };
  readonly viewId?: string;
  readonly actionId: string;
  /** Required if two blocks have the same action ID. */
  readonly blockId?: string;
  /** The selected value. Absent for a button. */
  readonly value?: Chosen;
  /** The values that the user has entered in the view so far, by action ID or block ID. */
  readonly values?: Readonly<Record<string, Chosen>>;
}

/** The element that a user interacts with, in a message that they can see or a view that they have open. */
interface Pointed {
  readonly block: Block;
  readonly element: Block;
  readonly place: { readonly message: StoredMessage } | { readonly view: OpenView };
}

/** Finds the element of an interaction. Throws if it doesn't exist or the user can't see it. */
function pointAt(context: ActContext, at: Omit<Pressing, 'value' | 'values'>): Pointed {
  const place = placeOf(context, at);
  const blocks = 'message' in place ? latestVersion(place.message).blocks : place.view.definition.blocks;
  for (const block of blocks) {
    if (at.blockId !== undefined && block.block_id !== at.blockId) continue;
    const element = elementsOf(block).find((each) => each['action_id'] === at.actionId);
    if (element !== undefined) return { block, element, place };
  }
  throw new Error(`nothing here has the action ${at.actionId}`);
}

function placeOf(context: ActContext, at: Pick<Pressing, 'user' | 'message' | 'viewId'>): Pointed['place'] {
  if (at.message === undefined) {
    const view = at.viewId === undefined ? context.modals.of(at.user) : context.modals.find(at.viewId);
    if (view === undefined || view.user !== at.user) throw new Error('no such view is open');
    return { view };
  }
  const { channel, ts } = at.message;
  const message = context.workspace.message(channel, ts);
  const seen = context.workspace.conversation(at.user, channel).some((each) => each.ts === ts);
  if (message === undefined || !seen) throw new Error('no such message is seen');
  return { message };
}

/** A user's input by action ID or block ID. Each entry is a text, an option value or an option label. */
type Filled = Readonly<Record<string, Chosen>>;

/** Enters values into a view's fields. Throws if a field doesn't exist or doesn't offer the option. */
async function fill(context: ActContext, view: OpenView, values: Filled): Promise<OpenView> {
  let filled = view;
  for (const [name, chosen] of Object.entries(values)) {
    const found = findElement(view, name);
    if (found === undefined) throw new Error(`the view has no field ${name}`);
    const { block, element } = found;
    await askFor(context, view, { block, element, chosen });
    const state = stateFor(element, chosen, suggestedFor(context, element));
    filled = context.modals.setValues(filled, {
      [block.block_id ?? '']: { [actionIdOf(element)]: state },
    });
  }
  return filled;
}

interface Field {
  readonly block: Block;
  readonly element: Block;
}

function findElement(view: OpenView, name: string): Field | undefined {
  const fields = view.definition.blocks.flatMap((block) =>
    elementsOf(block).map((element) => ({ block, element })),
  );
  return (
    fields.find(({ element }) => element['action_id'] === name) ??
    fields.find(({ block }) => block.block_id === name)
  );
}

/** Users can only choose suggested options, so any other value is first typed as a search. */
async function askFor(
  context: ActContext,
  view: OpenView,
  { block, element, chosen }: Field & { chosen: Chosen },
): Promise<void> {
  if (!element.type.endsWith('external_select') || chosen === null) return;
  for (const value of [chosen].flat()) {
    const known = [...ownOptions(element), ...suggestedFor(context, element)];
    if (known.some((each) => each.value === value || each.text.text === value)) continue;
    await suggest(context, {
      user: view.user,
      viewId: view.id,
      actionId: actionIdOf(element),
      blockId: block.block_id,
      value,
    });
  }
}
