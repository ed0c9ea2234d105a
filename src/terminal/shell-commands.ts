/** Converts the slash commands in messages to commands that can be pasted into a shell. */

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
