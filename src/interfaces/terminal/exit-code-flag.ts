/** Decides whether the answer to a query counts as failing for `--exit-code`. */

import type { CommandResult } from '../../core/result/schema.ts';
import type { Command } from '../dispatcher/command.ts';
import type { Report } from './result.ts';

const healthChecks: ReadonlyMap<string, (result: CommandResult) => boolean> = new Map([
  ['secret list', isListHealthy],
  ['secret status', ({ upToDate, certificate }) => (upToDate ?? certificate?.ready) === true],
  ['secret todo', ({ todo }) => todo?.length === 0],
  ['vault status', ({ vault }) => vault?.healthy === true],
]);

function isListHealthy({ externalSecrets, workloads = [], overdue }: CommandResult): boolean {
  if (overdue !== undefined) return overdue.length === 0;
  if (workloads.some(({ state }) => state === 'failing')) return false;
  return externalSecrets?.every(({ ready }) => ready === true) === true;
}

/** Returns the error message if the command that `words` name doesn't support the flag. */
export function exitCodeFlagProblem(
  commands: readonly Command[],
  [group, word = '']: readonly string[],
): string | undefined {
  const isSupported = commands
    .filter(({ name }) => supportsExitCodeFlag(name) && name.startsWith(`${group} `))
    .some(({ name, aliases = [] }) => [name.split(' ')[1], ...aliases].includes(word.toLowerCase()));
  return isSupported ? undefined : `--exit-code works only with ${[...healthChecks.keys()].join(', ')}`;
}

export function supportsExitCodeFlag(command: string): boolean {
  return healthChecks.has(command);
}

/**
 * If a query couldn't check one of these sources, `--exit-code` treats the answer as failing. Freezes and pull
 * requests aren't listed, because they say nothing about health.
 */
const healthSources: readonly string[] = ['cluster', 'vault', 'role-policies', 'pods'];

export function isFailing({ state, result }: Report): boolean {
  if (state === 'warning' || state === 'failure') return true;
  if (result.unchecked?.some((source) => healthSources.includes(source))) return true;
  return healthChecks.get(result.command ?? '')?.(result) !== true;
}
