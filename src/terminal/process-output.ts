/** Connects the CLI's output to the standard streams of this process. */

import { stripVTControlCharacters } from 'node:util';
import type { TerminalStyle } from './render-card.ts';
import type { ShellFormatter } from './shell-commands.ts';

export interface ProcessOutput {
  readonly style: TerminalStyle;
  readonly write: (text: string) => void;
  readonly writeError: (text: string) => void;
}

export function openProcessOutput(
  env: Readonly<Record<string, string | undefined>>,
  formatCommand: ShellFormatter,
): ProcessOutput {
  const { stdout, stderr } = process;
  // Ignore EPIPE: a program such as `head` may close the pipe early, and the command still has to finish its work.
  stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
  });
  // See https://no-color.org.
  const colours = stdout.isTTY && (env['NO_COLOR'] ?? '') === '';
  return {
    style: { colours, width: stdout.columns || 120, formatCommand },
    write: (text) => void stdout.write(text),
    writeError: (text) => void stderr.write(stderr.isTTY ? text : stripVTControlCharacters(text)),
  };
}
