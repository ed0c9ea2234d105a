/**
 * Validates Block Kit messages and views as Slack does. The limits come from docs.slack.dev/reference/block-kit and
 * the comments of @slack/types, and cover the block types that the bot uses. Slack accepts everything that passes
 * here.
 */

import { malformed, type SlackError } from './read-call.ts';
import { type Block, type Fields, isFields, listOf, type ViewDefinition } from './shapes.ts';
import {
  anything,
  boolean,
  byType,
  formatProblem,
  list,
  number,
  object,
  oneOf,
  type Problem,
  type Rule,
  string,
} from './validation-rules.ts';
import { withIds } from './workspace.ts';

const maxMessageBlocks = 50;
const maxViewBlocks = 100;
/**
 * The maximum total length of the text in a message's blocks. Slack doesn't document this limit. Users have reported
 * rejections at about 11,000 characters (bolt-js#2867) and 13,200 (bolt-js#2509), so the mock uses the lower number.
 */
const maxBlockText = 11_000;

/** Validates the blocks of a message. Throws SlackError invalid_blocks or msg_blocks_too_long, like Slack. */
export function checkMessageBlocks(blocks: unknown): readonly Block[] {
  const problems: Problem[] = [];
  blocksOf(maxMessageBlocks)(blocks, '/blocks', problems);
  checkUnique(blocks, '/blocks', problems);
  if (problems.length > 0) throw validationError('invalid_blocks', problems);
  if (textLength(blocks) > maxBlockText) throw malformed('msg_blocks_too_long');
  return withIds(blocks as readonly Block[]);
}

/** Validates a view. Throws SlackError invalid_arguments or view_too_large. */
export function checkView(view: unknown, type: ViewDefinition['type'] = 'modal'): ViewDefinition {
  const problems: Problem[] = [];
  viewRules[type](view, '/view', problems);
  if (isFields(view)) {
    blocksOf(maxViewBlocks)(view['blocks'], '/view/blocks', problems);
    checkUnique(view['blocks'], '/view/blocks', problems);
    checkSubmit(view, problems);
  }
  if (problems.length > 0) throw validationError('invalid_arguments', problems);
  if (JSON.stringify(view).length > 250_000) throw malformed('view_too_large');
  const given = view as ViewDefinition;
  return {
    ...given,
    private_metadata: given.private_metadata ?? '',
    callback_id: given.callback_id ?? '',
    blocks: withIds(given.blocks),
  };
}

function checkSubmit(view: Fields, problems: Problem[]): void {
  const hasInput = listOf(view['blocks']).some((block) => isFields(block) && block['type'] === 'input');
  if (!hasInput || view['submit'] !== undefined || view['type'] !== 'modal') return;
  problems.push({ message: 'missing required field: submit', pointer: '/view' });
}

function validationError(code: string, problems: readonly Problem[]): SlackError {
  const errors = problems.map(formatProblem);
  const response_metadata = { messages: errors.map((each) => `[ERROR] ${each}`) };
  return malformed(code, code === 'invalid_blocks' ? { errors, response_metadata } : { response_metadata });
}

function checkUnique(blocks: unknown, pointer: string, problems: Problem[]): void {
  const seen = new Set<unknown>();
  for (const [index, block] of listOf(blocks).entries()) {
    if (!isFields(block)) continue;
    const id = block['block_id'];
    if (typeof id === 'string' && seen.has(id)) {
      problems.push({
        message: `\`block_id\` ${id} already exists`,
        pointer: `${pointer}/${index}/block_id`,
      });
    }
    seen.add(id);
    checkUniqueActions(block, `${pointer}/${index}`, problems);
  }
}

/** Action ids must be unique within a block. */
function checkUniqueActions(block: Fields, pointer: string, problems: Problem[]): void {
  const seen = new Set<unknown>();
  for (const [index, element] of listOf(block['elements']).entries()) {
    const id = isFields(element) ? element['action_id'] : undefined;
    if (typeof id === 'string' && seen.has(id)) {
      const message = `\`action_id\` ${id} already exists for a different element`;
      problems.push({ message, pointer: `${pointer}/elements/${index}/action_id` });
    }
    seen.add(id);
  }
}

/** The length of all `text` strings at any depth. */
function textLength(value: unknown): number {
  if (Array.isArray(value)) return value.reduce<number>((sum, each) => sum + textLength(each), 0);
  if (!isFields(value)) return 0;
  return Object.entries(value).reduce(
    (sum, [key, each]) => sum + (key === 'text' && typeof each === 'string' ? each.length : textLength(each)),
    0,
  );
}

/** Returns the problems in an app's response to a block_suggestion, which can have at most 100 options. */
export function checkSuggestions(answer: unknown): readonly string[] {
  const problems: Problem[] = [];
  list(selectOption, 100, 0)((answer as { options?: unknown }).options, '/options', problems);
  return problems.map(formatProblem);
}

/** A plain_text object of 1 to `max` characters. */
function plainText(max: number): Rule {
  return object({ type: oneOf('plain_text'), text: string(max, 1), 'emoji?': boolean });
}

/** A plain_text or mrkdwn object of 1 to `max` characters. */
function textObject(max: number): Rule {
  return byType({
    plain_text: plainText(max),
    mrkdwn: object({ type: anything, text: string(max, 1), 'verbatim?': boolean }),
  });
}

const confirm = object({
  title: plainText(100),
  text: textObject(300),
  confirm: plainText(30),
  deny: plainText(30),
  'style?': oneOf('primary', 'danger'),
});

function option(text: Rule): Rule {
  return object({ text, value: string(150, 1), 'description?': textObject(75) });
}

const selectOption = option(plainText(75));
const radioOption = option(textObject(75));

const interactive = {
  type: anything,
  'action_id?': string(255),
  'confirm?': confirm,
  'focus_on_load?': boolean,
};
const withPlaceholder = { ...interactive, 'placeholder?': plainText(150) };
const searched = { ...withPlaceholder, 'min_query_length?': number };
const several = { 'max_selected_items?': number, 'initial_options?': list(selectOption, 100) };

/** An element that lists its options. Its initial selection must be among them. */
function choices(fields: Readonly<Record<string, Rule>>): Rule {
  const shape = object(fields);
  return (value, pointer, problems) => {
    shape(value, pointer, problems);
    if (isFields(value)) checkInitial(value, pointer, problems);
  };
}

/**
 * Checks that an element's initial options are among its `options`. As in Slack, both the value and the text must
 * match.
 */
function checkInitial(element: Fields, pointer: string, problems: Problem[]): void {
  const all = listOf(element['options']).map(identify);
  const first = element['initial_option'];
  if (first !== undefined && !all.includes(identify(first))) {
    problems.push({ message: 'must be one of the provided options', pointer: `${pointer}/initial_option` });
  }
  for (const [index, each] of listOf(element['initial_options']).entries()) {
    if (all.includes(identify(each))) continue;
    problems.push({
      message: 'must be one of the provided options',
      pointer: `${pointer}/initial_options/${index}`,
    });
  }
}

function identify(option: unknown): string {
  if (!isFields(option) || !isFields(option['text'])) return '';
  return JSON.stringify([option['value'], option['text']['type'], option['text']['text']]);
}

const selects: Readonly<Record<string, Rule>> = {
  static_select: choices({
    ...withPlaceholder,
    options: list(selectOption, 100),
    'initial_option?': selectOption,
  }),
  external_select: object({ ...searched, 'initial_option?': selectOption }),
  multi_static_select: choices({ ...withPlaceholder, ...several, options: list(selectOption, 100) }),
  multi_external_select: object({ ...searched, ...several }),
  radio_buttons: choices({ ...interactive, options: list(radioOption, 10), 'initial_option?': radioOption }),
};

const actionElements: Readonly<Record<string, Rule>> = {
  ...selects,
  button: object({
    type: anything,
    text: plainText(75),
    'action_id?': string(255),
    'value?': string(2000),
    'url?': string(3000),
    'style?': oneOf('primary', 'danger'),
    'confirm?': confirm,
    'accessibility_label?': string(75),
  }),
};

/** The elements allowed in an input block. None of them can mask its input. */
const inputElements: Readonly<Record<string, Rule>> = {
  ...selects,
  plain_text_input: object({
    ...withPlaceholder,
    'initial_value?': string(3000),
    'multiline?': boolean,
    'min_length?': number,
    'max_length?': number,
  }),
  number_input: object({
    ...withPlaceholder,
    is_decimal_allowed: boolean,
    'initial_value?': string(150),
    'min_value?': string(150),
    'max_value?': string(150),
  }),
};

const base = { type: anything, 'block_id?': string(255) };

const section = object({
  ...base,
  'text?': textObject(3000),
  'fields?': list(textObject(2000), 10),
  'expand?': boolean,
});

const sectionRule: Rule = (value, pointer, problems) => {
  section(value, pointer, problems);
  const { text, fields } = (value ?? {}) as { readonly text?: unknown; readonly fields?: unknown };
  if (text === undefined && fields === undefined) {
    problems.push({ message: 'must define either `text` or `fields`', pointer });
  }
};

const preformatted = object({
  type: oneOf('rich_text_preformatted'),
  elements: list(object({ type: oneOf('text'), text: string(maxBlockText, 1) }), 1),
});

const blockRules: Readonly<Record<string, Rule>> = {
  section: sectionRule,
  header: object({ ...base, text: plainText(150), 'level?': number }),
  divider: object(base),
  rich_text: object({ ...base, elements: list(preformatted, 1) }),
  context: object({ ...base, elements: list(textObject(3000), 10) }),
  actions: object({ ...base, elements: list(byType(actionElements), 25) }),
  input: object({
    ...base,
    label: plainText(2000),
    element: byType(inputElements),
    'hint?': plainText(2000),
    'optional?': boolean,
    'dispatch_action?': boolean,
  }),
};

const anyBlock: Rule = byType(blockRules);

function blocksOf(max: number): Rule {
  return list(anyBlock, max, 0);
}

const anyView = { blocks: anything, 'private_metadata?': string(3000), 'callback_id?': string(255) };

/** The rules for a view's own fields. Its blocks are checked separately. */
const viewRules = {
  modal: object({
    ...anyView,
    type: oneOf('modal'),
    title: plainText(24),
    'submit?': plainText(24),
    'close?': plainText(24),
  }),
  home: object({ ...anyView, type: oneOf('home') }),
};
