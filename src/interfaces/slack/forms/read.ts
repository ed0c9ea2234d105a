/** Reads the values that a user entered in a form. */

import { z } from 'zod';
import { type FormField, fieldsOf } from '../../dispatcher/arguments/fields.ts';
import type { RawArguments, RawValue } from '../../dispatcher/arguments/raw.ts';
import type { Command } from '../../dispatcher/command.ts';
import type { FormPayload } from '../payloads.ts';
import { FormMetadata, fieldPrefix, moreOptionsId, noAnswer, rowPrefix } from './build.ts';

/** The values of a yes-or-no field. Its third choice, "Automatic", leaves the argument unset. */
const answerValues: ReadonlyMap<string, boolean> = new Map([
  ['yes', true],
  ['no', false],
]);

const Option = z.object({ value: z.string().max(200) });

/** The state of an element, whatever its type. */
const ElementState = z.object({
  value: z.string().max(3_000).nullish(),
  selected_option: Option.nullish(),
  selected_options: z.array(Option).max(100).nullish(),
});

/** The current values of a form. Anything that isn't a field of the command is ignored. */
export function readForm(command: Command, form: FormPayload): RawArguments {
  const fields = fieldsOf(command);
  const rawArgs: Record<string, RawValue> = { ...initialTarget(fields, form) };
  for (const [blockId, elements] of Object.entries(form.state.values)) {
    const field = fields.find(({ key }) => key === parseFieldKey(blockId));
    const state = ElementState.safeParse(Object.values(elements)[0]);
    if (field === undefined || !state.success) continue;
    const value = readValue(field, state.data);
    if (value === undefined) delete rawArgs[field.key];
    else rawArgs[field.key] = value;
  }
  return { ...rawArgs, ...readChecklists(fields, form) };
}

function readChecklists(fields: readonly FormField[], form: FormPayload): RawArguments {
  const lists = fields
    .filter(({ isList }) => isList)
    .flatMap(({ key }) => {
      const prefix = `${rowPrefix}${key}:`;
      const answers = Object.entries(form.state.values).flatMap(([blockId, elements]) => {
        if (!blockId.startsWith(prefix)) return [];
        const choice =
          ElementState.safeParse(Object.values(elements)[0]).data?.selected_option?.value ?? noAnswer;
        const id = blockId.slice(prefix.length).replace(/^\d+#/, () => Object.keys(elements)[0] ?? '');
        return choice === noAnswer ? [] : `${id}=${choice}`;
      });
      return answers.length === 0 ? [] : [[key, answers] as const];
    });
  return Object.fromEntries(lists);
}

/** A block as the bot sent it. Only the preselected secret is read back. */
const InitialBlock = z.object({
  block_id: z.string(),
  element: z.object({ initial_option: Option.optional() }),
});

/**
 * Reads the preselected secret from the form's blocks. When Slack asks for a menu's options, it may leave that value
 * out of the form's state if the user hasn't touched it.
 */
function initialTarget(fields: readonly FormField[], form: FormPayload): Record<string, RawValue> {
  const target = fields.find(({ kind }) => kind === 'target');
  for (const sent of form.blocks) {
    const block = InitialBlock.safeParse(sent);
    const chosen = block.success ? block.data.element.initial_option?.value : undefined;
    if (chosen === undefined || !block.success || target === undefined) continue;
    if (parseFieldKey(block.data.block_id) === target.key) return { [target.key]: chosen };
  }
  return {};
}

/** Whether the form still has its "More options" button. */
export function isCollapsed({ blocks }: FormPayload): boolean {
  const Button = z.object({ block_id: z.literal(moreOptionsId) });
  return blocks.some((block) => Button.safeParse(block).success);
}

/** The field's key in a block id or action id. */
export function parseFieldKey(id: string): string | undefined {
  return id.startsWith(fieldPrefix) ? id.slice(fieldPrefix.length).replace(/@[0-9a-f]+$/, '') : undefined;
}

function readValue(field: FormField, state: z.infer<typeof ElementState>): RawValue | undefined {
  const text = (state.selected_option?.value ?? state.value ?? '').trim();
  if (field.isList) {
    const list = state.selected_options?.map(({ value }) => value) ?? splitWords(text);
    return list.length === 0 ? undefined : list;
  }
  return text === '' ? undefined : parseValue(field, text);
}

/** No entry of a list contains a space, so spaces separate them, as they do in a command. */
function splitWords(text: string): readonly string[] {
  return text.split(/[\s,]+/).filter((word) => word !== '');
}

function parseValue({ kind }: FormField, text: string): RawValue | undefined {
  if (kind === 'flag') return answerValues.get(text);
  return kind === 'number' && /^-?\d{1,15}(\.\d{1,6})?$/.test(text) ? Number(text) : text;
}

/** Returns undefined if the bot didn't build this form. */
export function readMetadata(form: FormPayload): FormMetadata | undefined {
  try {
    return FormMetadata.parse(JSON.parse(form.private_metadata));
  } catch {
    return undefined;
  }
}
