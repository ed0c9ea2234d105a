/** The parts of the running process that the commands share: its streams, its directories, its log and its signals. */

import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { commands } from '../commands/index.ts';
import { say, suggest } from './core/cards/message.ts';
import { type Clock, systemClock } from './core/clock.ts';
import { ChatelaineError } from './core/errors.ts';
import { createLog, type Log, silentLog } from './core/log.ts';
import { openProcessOutput, type ProcessOutput } from './interfaces/terminal/process-output.ts';
import { QuietInput } from './interfaces/terminal/quiet-input.ts';
import { exitCodes } from './interfaces/terminal/result.ts';
import { createShellFormatter, type ShellFormatter } from './interfaces/terminal/shell-commands.ts';
import { stopSignal } from './interfaces/terminal/stop-signal.ts';
import { version } from './version.ts';

export const formatCommand: ShellFormatter = createShellFormatter(commands);
// This file is one level below the package's root, in the source and in the bundle.
export const ownFolder: string = join(import.meta.dirname, '..');
export const terminal: ProcessOutput = openProcessOutput(process.env, formatCommand, ownFolder);
let quietInput: QuietInput | undefined;
let stoppedBy: NodeJS.Signals | undefined;

/** A script that captures the result still has the terminal as its input. */
export function isInTerminal(): boolean {
  return process.stdin.isTTY && process.stdout.isTTY && process.stderr.isTTY;
}

/** Returns undefined if standard input isn't a terminal. Like a terminal, it signals the whole process group. */
export function quietTerminal(): QuietInput | undefined {
  if (process.stdin.isTTY && quietInput === undefined) {
    quietInput = new QuietInput(process.stdin, terminal.writeError, (signal) => process.kill(0, signal));
    process.once('exit', () => quietInput?.reportDiscarded());
  }
  return quietInput;
}

/** npm runs a script in the package's directory, and passes the user's directory as INIT_CWD. */
export function userFolder(): string {
  return process.env['INIT_CWD'] ?? process.cwd();
}

export function terminalLog(): Log {
  const level = process.env['CHATELAINE_LOG'];
  if (level === undefined) return silentLog;
  // The log goes to standard error, because a script may be parsing standard output.
  return createLog(level, version, { write: (line) => void process.stderr.write(line) });
}

export function startOptions(): { readonly clock: Clock; readonly log: Log; readonly version: string } {
  return { clock: systemClock, log: terminalLog(), version };
}

/** Returns a signal that is aborted when the user presses Ctrl-C, or the process is told to stop. */
export function abortOnStop(reason: () => ChatelaineError = interrupted): AbortSignal {
  const stop = new AbortController();
  async function abortAtSignal(): Promise<void> {
    stoppedBy = await stopSignal();
    stop.abort(reason());
  }
  void abortAtSignal();
  return stop.signal;
}

/** Ctrl-C means that a person has changed their mind. SIGTERM, as from `timeout`, only ends the process. */
export function wasCtrlC(): boolean {
  return stoppedBy === 'SIGINT';
}

function interrupted(): ChatelaineError {
  return new ChatelaineError({
    code: 'stopping',
    activity: 'running the command',
    problem: 'the command was interrupted',
    state: 'If a change had started, a bot pod will finish it. A request for a value may still be open.',
    next: say`Run ${suggest('secret status')} to check the result.`,
  });
}

/** Optimising undici's HTTP parser, which is WebAssembly, would take 15 MB and a tenth of the startup time. */
export function skipWasmOptimisation(): void {
  setFlagsFromString('--no-wasm-dynamic-tiering');
  setFlagsFromString('--no-wasm-tier-up');
}

export function printUsageError(text: string, command?: string): number {
  const help = ['chatelaine', command, '--help'].filter(Boolean).join(' ');
  return printError(`${text}\nFor usage, run: ${help}`, exitCodes.usage);
}

export function printError(text: string, code: number): number {
  terminal.writeError(`chatelaine: ${text}\n`);
  return code;
}
