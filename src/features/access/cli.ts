/**
 * Runs `chatelaine lease approve` and `fetch`. They start the user's own Vault CLI, which writes straight to the
 * terminal, so neither the temporary token nor the credentials pass through this process.
 */

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { renderShellCommand, type ShellCommand, type VaultProduct } from '../../core/cards/shell-command.ts';
import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import { exitCodes } from '../../interfaces/terminal/result.ts';
import type { TerminalSession } from '../feature.ts';
import { approveCommand, fetchCommand, parseTicket } from './commands.ts';

/** Returns the Vault command for the arguments, or undefined if they are invalid. */
export function readLeaseArguments([action, ...words]: readonly string[]): ShellCommand | undefined {
  const rest = words.flatMap((word) => word.split(/(?<=^--for)=/));
  const [, length = ''] =
    action === 'approve' && rest.includes('--for') ? rest.splice(rest.indexOf('--for'), 2) : [];
  const ticket = parseTicket(rest.join(' '));
  if (ticket === undefined) return undefined;
  if (action === 'fetch') return fetchCommand(ticket);
  return /^[1-9]\d{0,2}[mh]$/.test(length) ? approveCommand(ticket, length) : undefined;
}

/** A program can't set a variable in the shell that started it, so the temporary token needs a new shell. */
const openShell = `echo 'This new shell uses the temporary token, unless its startup files set another. To return to your own login, type exit.' && { "\${SHELL:-sh}" || true; }`;

/** Returns the exit code. Throws if no Vault CLI is installed. */
export function runLease(command: ShellCommand, env: NodeJS.ProcessEnv, opensShell: boolean): number {
  const script = [renderShellCommand(command, findVaultCli(env)), ...(opensShell ? [openShell] : [])].join(
    ' && ',
  );
  const { status, error } = spawnSync('sh', ['-c', script], { env, stdio: 'inherit' });
  if (error !== undefined) throw missingProgram('sh can’t be started');
  return status === 0 ? exitCodes.done : exitCodes.failed;
}

/** If both CLIs are installed, the user's variables show which one they use. */
function findVaultCli({ PATH = '', BAO_ADDR, BAO_TOKEN }: NodeJS.ProcessEnv): VaultProduct {
  const programs = BAO_ADDR || BAO_TOKEN ? ['bao', 'vault'] : ['vault', 'bao'];
  const found = programs.find((name) =>
    PATH.split(delimiter).some((folder) => existsSync(join(folder, name))),
  );
  if (found === undefined) throw missingProgram('the PATH has neither vault nor bao');
  return found === 'bao' ? 'openbao' : 'hashicorp';
}

function missingProgram(problem: string): ChatelaineError {
  return errorBeforeChange({
    code: 'config-invalid',
    activity: 'starting the Vault CLI',
    problem,
    next: 'Run this command on your own machine, in a shell where you are logged in to Vault.',
  });
}

export function useLease(session: TerminalSession): number {
  const { output, words, env, isInteractive } = session;
  const command = readLeaseArguments(words);
  if (command === undefined || output !== 'text')
    return session.usageError('specify approve ID --for DURATION, or fetch ID, as in the bot’s message');
  return runLease(command, env, words[0] === 'fetch' && isInteractive);
}
