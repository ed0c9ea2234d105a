/** Converts the slash commands in messages to commands that can be pasted into a shell. */

import type { Card, Inline, Text } from '../core/card.ts';
import { renameCommands } from '../core/command-names.ts';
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

/** Converts the commands that a sentence mentions. Their arguments aren't quoted, because it isn't known where they end. */
export function withShellNames(text: string): string {
  return renameCommands(text, { secret: 'chatelaine secret', vault: 'chatelaine vault' });
}

/** Converts the commands in a card's text. Tables hold only data, and are left as they are. */
export function withShellCommands(card: Card, format: ShellFormatter): Card {
  const convertPart = (part: Inline): Inline => {
    if (typeof part === 'string') return withShellNames(part);
    return 'command' in part ? { code: format(part.command) } : part;
  };
  const convert = (text: Text): Text =>
    typeof text === 'string' ? withShellNames(text) : text.map(convertPart);
  return {
    ...card,
    title: convert(card.title),
    lines: card.lines?.map(convert),
    fields: card.fields?.map(({ label, value }) => ({ label: withShellNames(label), value: convert(value) })),
    steps: card.steps?.map((step) => ({ ...step, text: convert(step.text) })),
    details: card.details?.map(convert),
    actions: card.actions?.map((action) => ({ ...action, label: withShellNames(action.label) })),
  };
}
