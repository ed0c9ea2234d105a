/**
 * Builds the sentences of errors from parts, so that nobody has to search them for commands or people later.
 * The text format is described in src/DESIGN.md#messages.
 */

import { type BotCommand, botCommand, type CommandName, type SuggestedArguments } from './bot-command.ts';
import { renderShellCommand, type ShellCommand } from './shell-command.ts';

/** Text, with the commands that it suggests and the people that it mentions. */
export class Message {
  /** The message as one string, with commands in backticks and people as user IDs. This is what is saved in Leases. */
  readonly text: string;
  /** Complete commands, each fit for a button. */
  readonly suggestions: readonly BotCommand[];
  /** Slack user IDs. No other word of the text is a mention. */
  readonly mentions: readonly string[];

  constructor(text: string, { suggestions = [], mentions = [] }: Partial<MessageParts> = {}) {
    this.text = text;
    this.suggestions = suggestions;
    this.mentions = mentions;
  }

  toString(): string {
    return this.text;
  }
}

type MessageParts = Pick<Message, 'suggestions' | 'mentions'>;

/**
 * A message or a plain string. A plain string is never searched for suggested commands or mentions, so it has none,
 * whatever it contains.
 */
export type Wording = string | Message;

export function toMessage(wording: Wording): Message {
  return typeof wording === 'string' ? new Message(wording) : wording;
}

/** A template tag that keeps the suggestions and mentions of its parts. The linter rejects a `Message` in an untagged template. */
export function say(strings: TemplateStringsArray, ...parts: readonly (Wording | number)[]): Message {
  const filled = parts.map((part) => (typeof part === 'number' ? String(part) : part));
  return joinMessages(
    strings.flatMap((text, index) => [text, filled[index] ?? '']),
    '',
  );
}

export function joinMessages(parts: readonly Wording[], separator: string): Message {
  const messages = parts.map(toMessage);
  return new Message(messages.map(({ text }) => text).join(separator), {
    suggestions: messages.flatMap(({ suggestions }) => suggestions),
    mentions: messages.flatMap(({ mentions }) => mentions),
  });
}

/**
 * Matches the start of one of the bot's commands: `/secret` or `/vault`, then a subcommand or a flag. A path such as
 * `/vault/data` doesn't match.
 */
const commandStart = /^\/(?:secret|vault) (?:[a-z]|--)/;

export function isCommandLine(text: string): boolean {
  return commandStart.test(text);
}

/** Suggests a command that can run as written, so it may become a button. */
export function suggest<Name extends CommandName>(
  command: Name | BotCommand,
  args?: NoInfer<SuggestedArguments<Name>>,
): Message {
  const suggested = typeof command === 'string' ? botCommand(command, args) : command;
  return new Message(`\`${suggested.command}\``, { suggestions: [suggested] });
}

/**
 * Formats a command for display without offering it as a button. Use this for a command that has a placeholder, or
 * that the user must type deliberately.
 */
export function commandExample<Name extends CommandName>(
  command: Name | BotCommand,
  args?: NoInfer<SuggestedArguments<Name>>,
): string {
  return suggest(command, args).text;
}

/** Formats a shell command for a text that may be stored, such as an error's advice. `formatMarkup` reads it back. */
export function storedCommand(command: ShellCommand): string {
  return `\`${renderShellCommand(command)}\``;
}

export function mention(userId: string): Message {
  return new Message(userId, { mentions: [userId] });
}

/**
 * Quotes text from a user or another system. Nothing between the quotation marks is read as markup.
 * Threat: text that closes the quotation itself, and continues as if we had written it.
 */
export function quoted(text: string): string {
  return `“${text.replace(/[“”]/g, '"')}”`;
}

/** Matches a quotation. Takes linear time, because a match can't run past the next opening mark. */
export const quotation = /“[^“”]*”/;
