/** Shows validation errors at the fields of an open form. */

import { z } from 'zod';
import { type CommandNames, renameCommands } from '../../../core/cards/command-names.ts';
import { withReadableTimes } from '../../../core/time.ts';
import type { FormPayload } from '../payloads.ts';
import type { Acknowledgement } from '../receive/acknowledge.ts';
import { renderPlain } from '../render/mrkdwn.ts';
import { parseFieldKey } from './read.ts';

/**
 * Keeps the form open and shows each problem at its field, or at the first field if it belongs to none. Slack keeps
 * the entered values, so they aren't sent or stored again. Returns undefined if the form has no fields.
 */
export function errorsAt(
  form: FormPayload,
  problems: Readonly<Record<string, string>>,
  names: CommandNames,
): Acknowledgement | undefined {
  const blocks = inputBlockIds(form);
  const errors: Record<string, string> = {};
  for (const [key, problem] of Object.entries(problems)) {
    const block = blocks.find((id) => parseFieldKey(id) === key) ?? blocks[0];
    if (block !== undefined) errors[block] ??= errorText(renameCommands(problem, names));
  }
  return Object.keys(errors).length === 0 ? undefined : { response_action: 'errors', errors };
}

const InputBlock = z.object({ type: z.literal('input'), block_id: z.string() });

/**
 * Lists the IDs of a form's input blocks. Errors may only be attached to these: Slack rejects any other ID, and shows
 * the user an error of its own.
 */
function inputBlockIds(form: FormPayload): readonly string[] {
  return form.blocks.flatMap((block) => InputBlock.safeParse(block).data?.block_id ?? []);
}

function errorText(problem: string): string {
  const text = renderPlain(withReadableTimes(problem), 300);
  return text === '' ? 'This value is not valid.' : text;
}
