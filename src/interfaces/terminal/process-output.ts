/** Connects the CLI's output to the standard streams of this process. */

import { stripVTControlCharacters } from 'node:util';
import { programAsStarted } from './own-program.ts';
import { type PackagedFiles, trackPackagedFiles } from './packaged-files.ts';
import type { TerminalStyle } from './render-card.ts';
import type { ShellFormatter } from './shell-commands.ts';

export interface ProcessOutput {
  readonly packagedFiles: PackagedFiles;
  readonly style: TerminalStyle;
  readonly write: (text: string) => void;
  readonly writeError: (text: string) => void;
}

export function openProcessOutput(
  env: Readonly<Record<string, string | undefined>>,
  formatCommand: ShellFormatter,
  packageRoot: string,
): ProcessOutput {
  const { stdout, stderr } = process;
  // A program such as `head` may close the pipe early, or a person the terminal. The command still has to finish its work.
  for (const stream of [stdout, stderr])
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EPIPE' && !(error.code === 'EIO' && stream.isTTY)) throw error;
    });
  // See https://no-color.org.
  const colours = stdout.isTTY && (env['NO_COLOR'] ?? '') === '';
  const program = programAsStarted(process.argv, env);
  const files = trackPackagedFiles(packageRoot);
  // The footnote is for people, so scripts that capture standard error don't get it.
  if (stderr.isTTY) process.once('exit', () => void stderr.write(files.footnote()));
  const send = (stream: NodeJS.WriteStream, text: string): void => {
    files.collect(text);
    stream.write(text);
  };
  return {
    style: { colours, width: stdout.columns || 120, formatCommand, program, hasLocalTimes: true },
    packagedFiles: files,
    write: (text) => send(stdout, text),
    writeError: (text) => send(stderr, stderr.isTTY ? text : stripVTControlCharacters(text)),
  };
}
