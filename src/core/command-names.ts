/** Shows slash commands under the names that `slack.commands` gives them. */
import type { Card, Inline, Text } from './card.ts';
import { commandName, quotation } from './message.ts';

/** The slash command for each first word: `{ secret: '/keys' }`. A word that is missing keeps its default name. */
export type CommandNames = Readonly<Record<string, string>>;

const commandInText = new RegExp(`${quotation.source}|(?<![^\\s(\`])${commandName.source}`, 'g');

/**
 * Renames the commands in a text, except inside quotations. Apply it only once, because the new name of one command
 * may be the default name of the other.
 */
export function renameCommands(text: string, names: CommandNames): string {
  return text.replace(commandInText, (found, word?: string) => (word && names[word]) ?? found);
}

export function renameCommandsInText(text: Text, names: CommandNames): Text {
  return typeof text === 'string' ? renameCommands(text, names) : text.map((part) => renamePart(part, names));
}

function renamePart(part: Inline, names: CommandNames): Inline {
  if (typeof part === 'string') return renameCommands(part, names);
  if (!('command' in part)) return part;
  const [first = '', ...rest] = part.command.split(' ');
  const name = names[first.slice(1)];
  // The result is code, so that it can't be renamed a second time.
  return { code: [name ?? first, ...rest].join(' ') };
}

/**
 * Renames the commands in a card. Tables are skipped because they hold only data. A button's command is skipped
 * because it is never shown, and must still work after the names change.
 */
export function renameCommandsInCard(card: Card, names: CommandNames): Card {
  const rename = (text: Text): Text => renameCommandsInText(text, names);
  return {
    ...card,
    title: rename(card.title),
    lines: card.lines?.map(rename),
    fields: card.fields?.map(({ label, value }) => ({
      label: renameCommands(label, names),
      value: rename(value),
    })),
    steps: card.steps?.map((step) => ({ ...step, text: rename(step.text) })),
    details: card.details?.map(rename),
    actions: card.actions?.map((action) => ({ ...action, label: renameCommands(action.label, names) })),
  };
}
