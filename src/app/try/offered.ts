/** Lists the commands and arguments that Slack may send to a trial. */

import type { CommandArguments } from '../../core/cards/bot-command.ts';
import { type Invocation, isReadOnly } from '../../interfaces/dispatcher/command.ts';
import { isDryRun } from '../../interfaces/dispatcher/plan/flags.ts';
import { isForOwnLogin } from '../own-login/supported.ts';

type Offered = {
  readonly [Name in keyof CommandArguments]?: readonly (keyof CommandArguments[Name] | 'plan' | 'dryRun')[];
};

const everyChange = ['target', 'plan', 'dryRun'] as const;

/**
 * Threat: a stolen Slack account names a file on the laptop, a context or an address, which is used before any
 * question is asked. So a new command or flag only works in a trial once it is listed here.
 */
export const offered: Offered = {
  'secret list': ['namespace', 'overdue', 'failing', 'expiring', 'unmanaged', 'unread', 'sort'],
  'secret todo': ['namespace', 'kind', 'dismissed'],
  'secret status': ['target'],
  'secret get': ['target'],
  'secret history': ['target'],
  'secret uses': ['target', 'properties'],
  'secret activity': ['since', 'by'],
  'vault status': [],
  'vault unseal': ['replica'],
  'secret rotate': [
    ...everyChange,
    'properties',
    'path',
    'kind',
    'length',
    'alphabet',
    'location',
    'restart',
    'rereads',
    'rollback',
    'regenerate',
    'reason',
    'confirm',
  ],
  'secret sync': [...everyChange, 'restart', 'regenerate', 'deleteLeaked'],
  'secret undo': [
    ...everyChange,
    'path',
    'version',
    'from',
    'rereads',
    'regenerate',
    'reason',
    'confirm',
    'ownLogin',
  ],
  'secret revoked': [...everyChange, 'properties', 'path', 'version', 'withdraw', 'unused'],
};

/** Returns undefined for a request that isn't offered. A dry run counts as a view. */
export function offeredAs({ command, rawArgs }: Invocation): 'view' | 'change' | undefined {
  const listed: readonly string[] | undefined = offered[command.name as keyof Offered];
  if (listed === undefined || Object.keys(rawArgs).some((key) => !listed.includes(key))) return undefined;
  if (isReadOnly(command)) return 'view';
  if (!isForOwnLogin(command.name, rawArgs)) return undefined;
  return isDryRun(rawArgs) ? 'view' : 'change';
}
