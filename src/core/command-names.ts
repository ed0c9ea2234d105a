/** Shows slash commands under the names that `slack.commands` gives them. */

import type { Card, Inline, Text } from './card.ts';
import { findCommands, plainText } from './card.ts';

/** The slash command for each first word: `{ secret: '/keys' }`. A word that is missing keeps its default name. */
export type CommandNames = Readonly<Record<string, string>>;

/**
 * Renames the commands in a text: `{ command }` parts, and what `suggest` and `commandExample` wrote into its strings.
 * Nothing else is changed, even if it looks like a command.
 */
export function renameCommandsInText(text: Text, names: CommandNames): Text {
  const parts = [text].flat().flatMap((part) => (typeof part === 'string' ? findCommands(part) : [part]));
  return parts.some(isCommand) ? parts.map((part) => renamePart(part, names)) : text;
}

/** Like `renameCommandsInText`, for places that can't show code, such as the hints and errors of a form. */
export function renameCommands(text: Text, names: CommandNames): string {
  return plainText(renameCommandsInText(text, names));
}

function isCommand(part: Inline): part is { readonly command: string } {
  return typeof part !== 'string' && 'command' in part;
}

/** Returns code, which is never renamed again. The new name of one command may be the default name of the other. */
function renamePart(part: Inline, names: CommandNames): Inline {
  if (!isCommand(part)) return part;
  const [first = '', ...rest] = part.command.split(' ');
  return { code: [names[first.slice(1)] ?? first, ...rest].join(' ') };
}

/**
 * Renames the commands in a card. Table cells and string field values are data, so they are skipped. A button's
 * command is skipped because it is never shown, and must still work after the names change.
 */
export function renameCommandsInCard(card: Card, names: CommandNames): Card {
  const rename = (text: Text): Text => renameCommandsInText(text, names);
  return {
    ...card,
    title: rename(card.title),
    lines: card.lines?.map(rename),
    fields: card.fields?.map((field) => ({
      ...field,
      label: field.isCommand === true ? renameCommands([{ command: field.label }], names) : field.label,
      value: typeof field.value === 'string' ? field.value : rename(field.value),
    })),
    steps: card.steps?.map((step) => ({ ...step, text: rename(step.text) })),
    details: card.details?.map(rename),
  };
}
