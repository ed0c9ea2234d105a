/** Shows slash commands under the names that `slack.commands` gives them. */
import type { Card, Inline, Text } from './card.ts';
import { quotation } from './message.ts';

/** The slash command for each first word: `{ secret: '/keys' }`. A word that is missing keeps its default name. */
export type CommandNames = Readonly<Record<string, string>>;

/** A default name, then a subcommand or a flag. A path such as `/vault/data` doesn't match. */
const command = /\/(secret|vault)(?= (?:[a-z]|--))/;

const commandInCode = new RegExp(`^${command.source}`);

const commandInText = new RegExp(`${quotation.source}|(?<![^\\s(\`])${command.source}`, 'g');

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
  if (!('code' in part)) return part;
  return { code: part.code.replace(commandInCode, (found, word: string) => names[word] ?? found) };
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
