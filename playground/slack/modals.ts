/** Tracks the modal and the Home tab that each Slack user sees. */

import { randomBytes } from 'node:crypto';
import { SlackError } from './read-call.ts';
import {
  actionIdOf,
  type Block,
  type ElementState,
  isFields,
  listOf,
  type OpenView,
  stringOf,
  type ViewDefinition,
  type ViewValues,
} from './shapes.ts';
import { randomId, type Workspace } from './workspace.ts';

/** Stores each user's open modal and Home tab, with their hashes, entered values and field errors. */
export class Modals {
  readonly #workspace: Workspace;
  readonly #open = new Map<string, OpenView>();
  readonly #homes = new Map<string, OpenView>();

  constructor(workspace: Workspace) {
    this.#workspace = workspace;
  }

  /** Returns the modal that a user has open. */
  of(user: string): OpenView | undefined {
    return this.#open.get(user);
  }

  find(id: string): OpenView | undefined {
    return [...this.#open.values(), ...this.#homes.values()].find((view) => view.id === id);
  }

  /** Returns a user's Home tab, if the app has published one. */
  home(user: string): OpenView | undefined {
    return this.#homes.get(user);
  }

  /** Throws SlackError hash_conflict if the Home tab has changed since `hash`. */
  publish(user: string, definition: ViewDefinition, hash = ''): OpenView {
    const before = this.#homes.get(user);
    if (hash !== '' && hash !== before?.hash) throw new SlackError('hash_conflict');
    const id = before?.id ?? randomId('V');
    const view = { id, user, hash: newHash(), definition, values: {}, errors: {} };
    this.#homes.set(user, view);
    this.#workspace.changed({ kind: 'home', user });
    return view;
  }

  /** Opens a modal. Like Slack, replaces any modal that is already open. */
  open(user: string, definition: ViewDefinition): OpenView {
    const values = initialValues(definition);
    return this.#set({ id: randomId('V'), user, hash: newHash(), definition, values, errors: {} });
  }

  /** Throws SlackError hash_conflict if the view has changed since `hash`, not_found if it is closed. */
  update(id: string, definition: ViewDefinition, hash = ''): OpenView {
    const view = this.find(id);
    if (view === undefined) throw new SlackError('not_found');
    if (hash !== '' && hash !== view.hash) throw new SlackError('hash_conflict');
    const values = { ...initialValues(definition), ...kept(view, definition) };
    return this.#set({ ...view, definition, hash: newHash(), errors: {}, values });
  }

  setValues(view: OpenView, values: ViewValues): OpenView {
    const merged = { ...view.values };
    for (const [block, elements] of Object.entries(values)) merged[block] = { ...merged[block], ...elements };
    return this.#set({ ...view, values: merged });
  }

  setErrors(view: OpenView, errors: Readonly<Record<string, string>>): void {
    this.#set({ ...view, errors });
  }

  close(user: string): void {
    this.#open.delete(user);
    this.#workspace.changed({ kind: 'modal', user });
  }

  #set(view: OpenView): OpenView {
    this.#open.set(view.user, view);
    this.#workspace.changed({ kind: 'modal', user: view.user });
    return view;
  }
}

function newHash(): string {
  return `${Math.floor(Date.now() / 1000)}.${randomBytes(6).toString('base64url')}`;
}

/** Returns the interactive elements of a block. */
export function elementsOf(block: Block): readonly Block[] {
  const all = [
    block['element'],
    block['accessory'],
    ...(block.type === 'context' ? [] : listOf(block['elements'])),
  ];
  return all.filter((each): each is Block => isFields(each) && typeof each['action_id'] === 'string');
}

function initialValues(definition: ViewDefinition): ViewValues {
  const values: Record<string, Record<string, ElementState>> = {};
  for (const block of definition.blocks) {
    for (const element of elementsOf(block)) {
      const state = initialState(element);
      if (state === undefined) continue;
      values[block.block_id ?? ''] = {
        ...values[block.block_id ?? ''],
        [actionIdOf(element)]: state,
      };
    }
  }
  return values;
}

/**
 * Returns the entered values that survive an update: those whose block ID, action ID and element type are unchanged.
 */
function kept(view: OpenView, definition: ViewDefinition): ViewValues {
  const values: Record<string, Record<string, ElementState>> = {};
  for (const block of definition.blocks) {
    const old = view.values[block.block_id ?? ''] ?? {};
    for (const element of elementsOf(block)) {
      const action = actionIdOf(element);
      const state = old[action];
      if (state?.type === element.type)
        values[block.block_id ?? ''] = { ...values[block.block_id ?? ''], [action]: state };
    }
  }
  return values;
}

/** A user's input for an element: a text, an option value, or several option values. */
export type Chosen = string | readonly string[] | null;

/** An option as Slack sends it back. */
export interface Option {
  readonly text: { readonly type: string; readonly text: string };
  readonly value: string;
}

interface Kind {
  /** The name of the field in the element's state, such as `selected_option`. */
  readonly field: string;
  /** The name of the element's field that holds its initial value, such as `initial_option`. */
  readonly initial: string;
  readonly holds: 'text' | 'option' | 'options';
}

const option: Kind = { field: 'selected_option', initial: 'initial_option', holds: 'option' };
const options: Kind = { field: 'selected_options', initial: 'initial_options', holds: 'options' };
const text: Kind = { field: 'value', initial: 'initial_value', holds: 'text' };

const kinds: Readonly<Record<string, Kind>> = {
  plain_text_input: text,
  number_input: text,
  static_select: option,
  external_select: option,
  radio_buttons: option,
  multi_static_select: options,
  multi_external_select: options,
};

/** The state of an untouched element. Undefined for an element without state (a button). */
function initialState(element: Block): ElementState | undefined {
  const known = kinds[element.type];
  if (known === undefined) return undefined;
  const empty = known.holds === 'options' ? [] : null;
  return { type: element.type, [known.field]: element[known.initial] ?? empty };
}

/** Returns an element's state for a user's input. Throws if the element doesn't offer the option. */
export function stateFor(element: Block, chosen: Chosen, suggested: readonly Option[] = []): ElementState {
  const known = kinds[element.type];
  if (known === undefined) throw new Error(`${element.type} can't be filled in`);
  const values = chosen === null || chosen === '' ? [] : [chosen].flat();
  const found = (): readonly Option[] => values.map((value) => findOption(element, value, suggested));
  const content = {
    text: () => values[0] ?? null,
    option: () => found()[0] ?? null,
    options: () => found(),
  }[known.holds]();
  return { type: element.type, [known.field]: content };
}

/** The options that the element itself lists. */
export function ownOptions(element: Block): readonly Option[] {
  const initial = [element['initial_option'], ...listOf(element['initial_options'])].filter(isFields);
  return [...listOf(element['options']), ...initial] as readonly Option[];
}

function findOption(element: Block, value: string, suggested: readonly Option[]): Option {
  const found = [...ownOptions(element), ...suggested].find(
    (each) => each.value === value || each.text.text === value,
  );
  if (found === undefined) throw new Error(`${actionIdOf(element)} does not offer ${value}`);
  return found;
}

/** Whether nothing was entered. */
export function isEmpty(state: ElementState | undefined): boolean {
  if (state === undefined) return true;
  const known = kinds[state.type];
  const content = known === undefined ? undefined : state[known.field];
  return (
    content === null ||
    content === undefined ||
    content === '' ||
    (Array.isArray(content) && content.length === 0)
  );
}

/** Returns the typed text or the labels of the selected options. */
export function shownState(state: ElementState | undefined): string {
  const known = state === undefined ? undefined : kinds[state.type];
  if (state === undefined || known === undefined) return '';
  const content = state[known.field];
  const parts = Array.isArray(content) ? content : [content];
  return parts
    .map((each) => (isFields(each) ? stringOf((each['text'] as Option['text']).text) : stringOf(each)))
    .join(', ');
}
