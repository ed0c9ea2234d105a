/**
 * Rewrites the bot's commands in a text or a card into the form that the user has to type, such as a renamed slash
 * command or a CLI command.
 */

import type { Card, Inline, Text } from './card.ts';
import { findCommands } from './card.ts';

/** Receives a command with its slash, such as `/secret list`. */
export type CommandFormatter = (command: string) => string;

/**
 * Applies `format` to `{ command }` parts, and to the commands that `suggest` and `commandExample` wrote into
 * strings. Nothing else is changed, even if it looks like a command. Each result becomes a `{ code }` part, so a
 * second pass doesn't change it again.
 */
export function replaceCommands(text: Text, format: CommandFormatter): Text {
  const parts = [text].flat().flatMap((part) => (typeof part === 'string' ? findCommands(part) : [part]));
  if (!parts.some(isCommand)) return text;
  return parts.map((part) => (isCommand(part) ? { code: format(part.command) } : part));
}

function isCommand(part: Inline): part is { readonly command: string } {
  return typeof part !== 'string' && 'command' in part;
}

/**
 * Replaces the commands in a card. Table cells and string field values are data, so they are skipped. A button's
 * command is skipped because the bot must still be able to run it.
 */
export function replaceCommandsInCard(card: Card, format: CommandFormatter): Card {
  const replace = (text: Text): Text => replaceCommands(text, format);
  return {
    ...card,
    title: replace(card.title),
    lines: card.lines?.map(replace),
    fields: card.fields?.map((field) => ({
      ...field,
      label: field.isCommand === true ? format(field.label) : field.label,
      value: typeof field.value === 'string' ? field.value : replace(field.value),
    })),
    steps: card.steps?.map((step) => ({ ...step, text: replace(step.text) })),
    details: card.details?.map(replace),
  };
}
