/** Converts the slash commands in messages to commands that can be pasted into a shell. */

import { withShownName } from '../../core/cards/command-names.ts';
import type { Command } from '../dispatcher/command.ts';
import { usageOf } from '../dispatcher/help.ts';

/** Converts `/secret rotate media/*` to `chatelaine secret rotate 'media/*'`. */
export type ShellFormatter = (line: string) => string;

/**
 * Returns a formatter that quotes every argument that a shell would interpret. Only the usage lines of `commands` are
 * left unquoted.
 * Threat: a reason or a key name contains `$(…)`, and runs when an admin pastes the suggested command.
 */
export function createShellFormatter(commands: readonly Command[]): ShellFormatter {
  return (line) => {
    const isUsage = commands.some((command) => usageOf(command) === line);
    const shown = withShownName(line.slice(1));
    return `chatelaine ${isUsage ? shown : splitMarkup(shown).map(quoteForShell).join(' ')}`;
  };
}

/**
 * Splits a suggested command into words, and removes the quotes that `quoteWord` added when the bot built the
 * command.
 */
export function splitMarkup(line: string): readonly string[] {
  return [...line.matchAll(/"((?:\\.|[^"\\])*)"|\S+/gs)].map(
    ([word, quoted]) => quoted?.replace(/\\(.)/gs, '$1') ?? word,
  );
}

/**
 * Quotes a word for bash, zsh and fish. Backslashes are escaped outside the single quotes, because fish treats them
 * as escapes even inside.
 */
export function quoteForShell(word: string): string {
  if (/^[\w@+:,./…-][\w@%+=:,./…-]*$/.test(word)) return word;
  return `'${word.replace(/['\\]/g, (character) => `'\\${character}'`)}'`;
}
