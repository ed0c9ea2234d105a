/** Converts the slash commands in messages to commands that can be pasted into a shell. */

import type { Card, Inline, Text } from '../core/card.ts';
import { findCommands } from '../core/card.ts';
import type { Command } from '../dispatcher/command.ts';
import { usageOf } from '../dispatcher/help.ts';

/** Converts `/secret rotate media/*` to `chatelaine secret rotate 'media/*'`. */
export type ShellFormatter = (line: string) => string;

/**
 * Quotes every argument that a shell would interpret. Only the usage lines of `commands` are left as they are.
 * Threat: a reason or a key name contains `$(…)`, and runs when an admin pastes the suggested command.
 */
export function createShellFormatter(commands: readonly Command[]): ShellFormatter {
  return (line) => {
    const isUsage = commands.some((command) => usageOf(command) === line);
    return `chatelaine ${isUsage ? line.slice(1) : splitWords(line.slice(1)).map(quoteForShell).join(' ')}`;
  };
}

/** Reverses `quoteWord`, with which the bot builds the commands that it suggests. */
function splitWords(line: string): readonly string[] {
  return [...line.matchAll(/"((?:\\.|[^"\\])*)"|\S+/gs)].map(
    ([word, quoted]) => quoted?.replace(/\\(.)/gs, '$1') ?? word,
  );
}

/** The result is safe in bash, zsh and fish. Backslashes go outside the quotes, because fish reads them as escapes inside. */
export function quoteForShell(word: string): string {
  if (/^[\w@+:,./…-][\w@%+=:,./…-]*$/.test(word)) return word;
  return `'${word.replace(/['\\]/g, (character) => `'\\${character}'`)}'`;
}

/** Converts the commands that the bot marked as its own. Other text stays as it is, even if it looks like a command. */
export function withShellText(text: Text, format: ShellFormatter): readonly Inline[] {
  return [text]
    .flat()
    .flatMap((part) => (typeof part === 'string' ? findCommands(part) : [part]))
    .map((part) => (typeof part !== 'string' && 'command' in part ? { code: format(part.command) } : part));
}

/** Converts the commands in a card's text. Table cells and string field values are data, so they are skipped. */
export function withShellCommands(card: Card, format: ShellFormatter): Card {
  const convert = (text: Text): Text => withShellText(text, format);
  return {
    ...card,
    title: convert(card.title),
    lines: card.lines?.map(convert),
    fields: card.fields?.map((field) => ({
      label: field.isCommand === true ? format(field.label) : field.label,
      value: typeof field.value === 'string' ? field.value : convert(field.value),
    })),
    steps: card.steps?.map((step) => ({ ...step, text: convert(step.text) })),
    details: card.details?.map(convert),
  };
}
