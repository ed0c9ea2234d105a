/** Shows commands under the names that users should type, including those that `slack.commands` gives them. */

import { type Card, plainText, type Text } from './card.ts';
import { type CommandFormatter, renderBotCommands, renderBotCommandsInCard } from './commands.ts';

/** The slash command for each first word: `{ secret: '/keys' }`. A word that is missing keeps its default name. */
export type CommandNames = Readonly<Record<string, string>>;

/** Commands that users know by a newer name. JSON, metrics, MCP and buttons keep the original one. */
const shownNames: ReadonlyMap<string, string> = new Map([['secret revoked', 'secret mark-revoked']]);

/** Takes a command's name or a whole line, with or without its slash. */
export function withShownName(line: string): string {
  return line.replace(/[a-z]+ \S+/, (name) => shownNames.get(name) ?? name);
}

export function renameCommandsInText(text: Text, names: CommandNames): Text {
  return renderBotCommands(text, renamer(names));
}

/** Like `renameCommandsInText`, for places that can't show code, such as the hints and errors of a form. */
export function renameCommands(text: Text, names: CommandNames): string {
  return plainText(renameCommandsInText(text, names));
}

export function renameCommandsInCard(card: Card, names: CommandNames): Card {
  return renderBotCommandsInCard(card, renamer(names));
}

function renamer(names: CommandNames): CommandFormatter {
  return (command) => {
    const [first = '', ...rest] = withShownName(command).split(' ');
    return [names[first.slice(1)] ?? first, ...rest].join(' ');
  };
}
