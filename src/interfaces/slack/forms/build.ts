/** Builds the Slack modal that asks for a command's arguments. */

import { createHash } from 'node:crypto';
import type { InputBlock, KnownBlock, ModalView, PlainTextElement, PlainTextOption } from '@slack/types';
import { z } from 'zod';
import { commandFromLine } from '../../../core/cards/bot-command.ts';
import { plainText, type Text } from '../../../core/cards/card.ts';
import {
  type CommandNames,
  renameCommands,
  renameCommandsInText,
  withShownName,
} from '../../../core/cards/command-names.ts';
import { applicabilityOf } from '../../dispatcher/arguments/check.ts';
import { type FormField, fieldsOf } from '../../dispatcher/arguments/fields.ts';
import type { RawArguments, RawValue } from '../../dispatcher/arguments/raw.ts';
import type { Checklist, Command, FormContent } from '../../dispatcher/command.ts';
import { isDryRun, storedCommandName } from '../../dispatcher/plan/flags.ts';
import { linesUpTo } from '../render/lines.ts';
import { renderPlain, renderText } from '../render/mrkdwn.ts';

export interface Form {
  readonly command: Command;
  readonly rawArgs: RawArguments;
  /** Why the form is shown, as one line above the fields. */
  readonly why: Text;
  readonly problems: Readonly<Record<string, string>>;
  readonly content?: FormContent | undefined;
  /** Whether the fields behind "More options" are shown. */
  readonly isExpanded?: boolean;
  /** The channel in which the command was typed, and in which its card will appear. */
  readonly channel: string | undefined;
  readonly thread?: string | undefined;
}

/** The data stored in a modal: just enough to find its command and channel again. */
export const FormMetadata = z.object({
  command: z.string().max(200),
  channel: z.string().max(40).optional(),
  thread: z.string().max(40).optional(),
});
export type FormMetadata = z.infer<typeof FormMetadata>;

export const formCallbackId = 'form';

/** Submit button labels for the commands whose name is not a suitable verb. */
const submitLabels: Readonly<Record<string, string>> = {
  'secret new': 'Create pull request',
  'secret adopt': 'Create pull request',
  'secret set': 'Continue',
  'secret leaked': 'Continue',
  'secret policy': 'Save policy',
  'secret classify': 'Save answers',
  'secret lease': 'Request access',
  'secret get': 'Show instructions',
  'secret status': 'Show status',
  'secret history': 'Show history',
  'secret uses': 'Show workloads',
};

const optionalHeading: KnownBlock[] = [
  { type: 'divider' },
  { type: 'context', elements: [{ type: 'plain_text', text: 'Optional', emoji: false }] },
];

/**
 * Builds the modal from the command's schema, with required fields first and known values filled in. Fields that
 * don't apply to the current choices, or might not apply, are hidden.
 */
export function buildForm(form: Form, names: CommandNames = {}): ModalView {
  const all = fieldsOf(form.command).map((field) => ({
    ...field,
    hint: renameCommands(field.hint, names),
    required:
      field.requiredUnless === undefined ? field.required : form.rawArgs[field.requiredUnless] !== true,
  }));
  const fields = all.filter(
    (field) => form.content?.hidden?.includes(field.key) !== true && isShown(field, form, all),
  );
  const {
    required = [],
    usual = [],
    more = [],
    collapsed = [],
  } = Object.groupBy(fields, (field) => sectionOf(field, form));
  const optional = [...usual, ...more];
  const metadata: FormMetadata = {
    command: storedCommandName(form.command.name, form.rawArgs),
    channel: form.channel,
    thread: form.thread,
  };
  return {
    type: 'modal',
    callback_id: formCallbackId,
    private_metadata: JSON.stringify(metadata),
    title: plainTextElement(renameCommands([commandFromLine(form.command.name)], names), 24),
    submit: plainTextElement(submitLabelOf(form), 24),
    close: plainTextElement('Cancel', 24),
    blocks: [
      ...introduction(form, fields, names),
      ...required.map((field) => inputBlock(field, form, fields)),
      ...checklistBlocks(form.content?.checklist),
      ...(optional.length === 0 ? [] : optionalHeading),
      ...optional.map((field) => inputBlock(field, form, fields)),
      ...moreOptionsBlocks(collapsed),
    ].slice(0, 100),
  };
}

function submitLabelOf({ command, rawArgs, content }: Form): string {
  if (isDryRun(rawArgs)) return 'Show plan';
  const verb = withShownName(command.name).split(' ').at(-1)?.replace('-', ' ') ?? '';
  return content?.submitLabel ?? submitLabels[command.name] ?? verb.charAt(0).toUpperCase() + verb.slice(1);
}

/**
 * Whether a field appears in the form. If it is still unclear whether the field applies, it is shown only if it has a
 * value, which would otherwise be lost.
 */
function isShown(field: FormField, { rawArgs, problems }: Form, all: readonly FormField[]): boolean {
  // The form's metadata carries this flag, so that it can't get lost.
  if (field.key === 'dryRun') return false;
  if (field.isAskedLater && rawArgs[field.key] === undefined && problems[field.key] === undefined)
    return false;
  const { kind } = applicabilityOf(field, rawArgs, all);
  const { key } = field;
  return kind === 'fits' || problems[key] !== undefined || (kind === 'open' && rawArgs[key] !== undefined);
}

function sectionOf(field: FormField, form: Form): 'required' | 'usual' | 'more' | 'collapsed' {
  const { command, rawArgs, problems, isExpanded = false } = form;
  if (command.moreOptions?.includes(field.key) === true && problems[field.key] === undefined)
    return isExpanded || rawArgs[field.key] !== undefined ? 'more' : 'collapsed';
  return isNeeded(field, form) ? 'required' : 'usual';
}

/**
 * Whether the field is listed with the required ones. This ignores the entered values, so that fields don't move
 * while the form is filled in.
 */
function isNeeded(
  { key, required, requiredIfApplicable: needed, isPositional: byPosition, hasDependents: leads }: FormField,
  { problems }: Form,
): boolean {
  return required || needed || byPosition || leads || problems[key] !== undefined;
}

function plainTextElement(text: string, maxLength: number): PlainTextElement {
  const rendered = renderPlain(text, maxLength);
  return { type: 'plain_text', text: rendered === '' ? '…' : rendered, emoji: false };
}

function introduction(
  { why, problems, content }: Form,
  fields: readonly FormField[],
  names: CommandNames,
): KnownBlock[] {
  const said = plainText(why);
  const unsaid = Object.entries(problems).filter(([, problem]) => !said.includes(problem));
  const faults = unsaid.map(([key, problem]) => {
    const label = fields.find((field) => field.key === key)?.label ?? key;
    return `✗ ${renderText(`${label}: ${renameCommands(problem, names)}`, 300)}`;
  });
  const reason = renderText(renameCommandsInText(why, names), 1_000);
  const notes = (content?.notes ?? []).map((note) => renderText(renameCommandsInText(note, names), 600));
  return [[reason, ...faults.slice(0, 5)], notes]
    .map((lines) => linesUpTo(lines, 2_900))
    .filter((text) => text !== '')
    .map((text) => ({ type: 'section', text: { type: 'mrkdwn', text, verbatim: true } }));
}

/** Prefix of the block ids and action ids of fields. */
export const fieldPrefix = 'field:';

/** The block ID and action ID of the "More options" button. Like a changed field, it updates the form. */
export const moreOptionsId = `${fieldPrefix}more-options`;

function moreOptionsBlocks(collapsed: readonly FormField[]): readonly KnownBlock[] {
  if (collapsed.length === 0) return [];
  return [
    {
      type: 'actions',
      block_id: moreOptionsId,
      elements: [{ type: 'button', action_id: moreOptionsId, text: plainTextElement('More options', 75) }],
    },
    { type: 'context', elements: [plainTextElement(collapsed.map(({ label }) => label).join(' · '), 150)] },
  ];
}

/** The block ID of a checklist's row is this prefix, the field's key, a colon and the row's ID. */
export const rowPrefix = 'row:';

const maxIdLength = 255;

/** A row's ID that is too long starts in the action ID. The block ID then has the row's number, `#` and the rest. */
function rowIds(prefix: string, id: string, index: number): readonly [block: string, action: string] {
  return prefix.length + id.length <= maxIdLength
    ? [prefix + id, prefix + id]
    : [`${prefix}${index}#${id.slice(maxIdLength)}`, id.slice(0, maxIdLength)];
}

/** The choice that leaves a row unanswered. */
export const noAnswer = 'later';

function checklistBlocks(checklist: Checklist | undefined): readonly InputBlock[] {
  if (checklist === undefined) return [];
  const { choices, isPreview = false } = checklist;
  const rows = checklist.rows.map(({ id, label, suggestion, without = [] }, index): InputBlock => {
    const options = Object.entries(isPreview ? choices : { ...choices, [noAnswer]: 'Decide later' })
      .filter(([value]) => !without.includes(value))
      .flatMap(
        ([value, text]) =>
          toOption(value, value === suggestion && !isPreview ? `${text} (suggested)` : text) ?? [],
      );
    const initial = initialOption(options.find(({ value }) => value === (suggestion ?? noAnswer)));
    const [blockId, actionId] = rowIds(`${rowPrefix}${checklist.field}:`, id, index);
    return {
      type: 'input',
      block_id: blockId,
      label: plainTextElement(label, 150),
      element: { type: 'static_select', action_id: actionId, options, ...initial },
    };
  });
  return !isPreview && checklist.rows.some(({ suggestion }) => suggestion !== undefined)
    ? [...rows, reviewBlock]
    : rows;
}

/** Slack always shows the submit button, so without this required field it would save suggestions that nobody saw. */
const reviewBlock: InputBlock = {
  type: 'input',
  block_id: 'review',
  label: { type: 'plain_text', text: 'Suggestions', emoji: false },
  element: {
    type: 'radio_buttons',
    action_id: 'review',
    options: [{ text: plainTextElement('I have checked the suggested answers', 75), value: 'yes' }],
  },
};

function inputBlock(field: FormField, { rawArgs }: Form, fields: readonly FormField[]): InputBlock {
  const hasKeys = field.kind === 'target' && fields.some(({ kind }) => kind === 'property');
  const value = rawArgs[field.key] ?? field.defaultChoice;
  return {
    type: 'input',
    block_id: fieldBlockId(field, fields, rawArgs),
    label: plainTextElement(field.label, 150),
    ...(field.hint === '' ? {} : { hint: plainTextElement(field.hint, 300) }),
    optional: !field.required && !field.requiredIfApplicable,
    element: { action_id: `${fieldPrefix}${field.key}`, ...inputElement(field, value) },
    // Ask Slack to report a change of this field at once, so that the bot can update the fields that depend on it.
    ...(hasKeys || field.hasDependents ? { dispatch_action: true } : {}),
  };
}

/**
 * Returns a field's block ID. For a property field, the ID includes a hash of the selected secret's name. Choosing
 * another secret thus changes the ID, which makes Slack clear the field.
 */
export function fieldBlockId(field: FormField, fields: readonly FormField[], rawArgs: RawArguments): string {
  const target = field.kind === 'property' ? fields.find(({ kind }) => kind === 'target') : undefined;
  if (target === undefined) return `${fieldPrefix}${field.key}`;
  const targetHash = createHash('sha256')
    .update(String(rawArgs[target.key] ?? ''))
    .digest('hex');
  return `${fieldPrefix}${field.key}@${targetHash.slice(0, 12)}`;
}

type Element = InputBlock['element'];

export const maxOptions = 100;

function inputElement(field: FormField, value: RawValue | undefined): Element {
  switch (field.kind) {
    case 'target':
    case 'property':
      return externalSelect(field, value);
    case 'choice':
      return field.choices.length > maxOptions ? externalSelect(field, value) : staticSelect(field, value);
    case 'flag':
      return radioButtons(field, value);
    case 'number':
      return numberInput(field, value);
    case 'text':
      return textInput(field, value);
  }
}

function externalSelect(field: FormField, value: RawValue | undefined): Element {
  const values = toList(value);
  const options = toOptions(values);
  // A name that is too long to be an option can still be typed.
  if (options.length < values.length) return textInput(field, value);
  const placeholder = plainTextElement('Type to search', 150);
  if (field.isList)
    return { type: 'multi_external_select', min_query_length: 0, placeholder, ...initialOptions(options) };
  return { type: 'external_select', min_query_length: 0, placeholder, ...initialOption(options[0]) };
}

function toList(value: RawValue | undefined): readonly string[] {
  if (value === undefined) return [];
  return Array.isArray(value) ? (value as readonly string[]) : [String(value)];
}

function toOptions(
  values: readonly string[],
  meanings: Readonly<Record<string, string>> = {},
): PlainTextOption[] {
  return (
    values
      // Users can type these values, so `__proto__` must not resolve to a description.
      .map((value) => toOption(value, value, Object.hasOwn(meanings, value) ? meanings[value] : undefined))
      .filter((option) => option !== undefined)
  );
}

/** Slack's limit for an option's value and text. */
export const maxOptionLength = 75;

/** Returns undefined for a value that Slack wouldn't accept. */
export function toOption(
  value: string,
  label: string = value,
  meaning?: string,
): PlainTextOption | undefined {
  if (value === '' || value.length > maxOptionLength) return undefined;
  const description =
    meaning === undefined ? {} : { description: plainTextElement(meaning, maxOptionLength) };
  return { text: plainTextElement(label === '' ? value : label, maxOptionLength), value, ...description };
}

function textInput(field: FormField, value: RawValue | undefined): Element {
  const text = toList(value).join('\n').toWellFormed();
  const fits = text !== '' && text.length <= 3_000;
  return { type: 'plain_text_input', multiline: field.isList, ...(fits ? { initial_value: text } : {}) };
}

function initialOption(option: PlainTextOption | undefined): { initial_option?: PlainTextOption } {
  return option === undefined ? {} : { initial_option: option };
}

function initialOptions(options: PlainTextOption[]): { initial_options?: PlainTextOption[] } {
  return options.length === 0 ? {} : { initial_options: options };
}

/** Slack's limit for radio buttons. */
const maxRadioButtons = 10;

/**
 * A few choices with descriptions become radio buttons, which show the descriptions. Other choices become a select
 * menu.
 */
function staticSelect(field: FormField, value: RawValue | undefined): Element {
  const options = toOptions(field.choices, field.meanings);
  const chosen = options.filter((option) => toList(value).includes(option.value ?? ''));
  if (field.isList) return { type: 'multi_static_select', options, ...initialOptions(chosen) };
  const explained =
    options.length <= maxRadioButtons && options.every(({ description }) => description !== undefined);
  return { type: explained ? 'radio_buttons' : 'static_select', options, ...initialOption(chosen[0]) };
}

/** The choices of a yes-or-no field. The last one leaves it unset. */
export const flagValues = { yes: 'Yes', no: 'No', unset: 'Automatic' } as const;

function radioButtons({ required, meanings }: FormField, value: RawValue | undefined): Element {
  const options = Object.entries(Object.keys(meanings).length > 0 ? meanings : flagValues)
    .filter(([answer]) => !required || answer !== 'unset')
    .map(([answer, label]) => ({ text: plainTextElement(label, 75), value: answer }));
  const chosen = typeof value === 'boolean' ? (value ? 'yes' : 'no') : 'unset';
  return {
    type: 'radio_buttons',
    options,
    ...initialOption(options.find((option) => option.value === chosen)),
  };
}

function numberInput({ min, max }: FormField, value: RawValue | undefined): Element {
  return {
    type: 'number_input',
    is_decimal_allowed: false,
    ...(min === undefined ? {} : { min_value: String(min) }),
    ...(max === undefined ? {} : { max_value: String(max) }),
    ...(typeof value === 'number' && Number.isInteger(value) ? { initial_value: String(value) } : {}),
  };
}
