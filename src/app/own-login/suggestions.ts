/** Formats the commands that messages suggest, so that they run with the same cluster and credentials. */

import type { Command } from '../../interfaces/dispatcher/command.ts';
import { type CliOptions, clusterFlags, type OwnLoginFlags } from '../../interfaces/terminal/command-line.ts';
import { previewRequest } from '../../interfaces/terminal/help.ts';
import { worksReadOnly } from '../../interfaces/terminal/read-only-commands.ts';
import {
  createShellFormatter,
  quoteForShell,
  type ShellFormatter,
  splitMarkup,
} from '../../interfaces/terminal/shell-commands.ts';
import { isForOwnLogin } from './supported.ts';

export function suggestionFormatter(
  commands: readonly Command[],
  options: Pick<CliOptions, 'ownLogin' | 'cluster' | 'configFlag'>,
  isLeakWithoutBot = false,
): ShellFormatter {
  const format = createShellFormatter(commands);
  return (line) => {
    const withFlags = (flags: readonly string[]): string =>
      [format(line), ...[...flags, ...clusterFlags(options)].map(quoteForShell)].join(' ');
    const words = splitMarkup(line.slice(1));
    // The command that answers a question must run as it stands.
    if (options.configFlag !== undefined && words.includes('--plan'))
      return withFlags(['--config', options.configFlag]);
    if (options.ownLogin === undefined)
      return withFlags(isLeakWithoutBot && replaces(words) ? flagsFor(words, { keepsNewValue: true }) : []);
    const { name, rawArgs, isDryRun, hasAnswers } = previewRequest(commands, words);
    if (isForOwnLogin(name, rawArgs)) return withFlags(flagsFor(words, options.ownLogin));
    const runs = name === '' || (!hasAnswers && worksReadOnly(name, isDryRun));
    return runs ? withFlags([]) : `${format(line)} (requires the bot)`;
  };
}

function replaces([, name]: readonly string[]): boolean {
  return name === 'set' || name === 'rotate';
}

/** `--yes` was meant for another plan, so it is only repeated beside the ID of one that was shown. */
function flagsFor(
  words: readonly string[],
  { storeAddress, files = new Map(), keepsNewValue, yes }: Partial<OwnLoginFlags>,
): readonly string[] {
  return [
    ...(keepsNewValue && replaces(words) && !words.includes('--no-rollback') ? ['--no-rollback'] : []),
    ...(words.includes('--own-login') ? [] : ['--own-login']),
    ...(yes && words.includes('--plan') ? ['--yes'] : []),
    ...(storeAddress ? ['--store-address', storeAddress] : []),
    ...(words[1] === 'new' ? [...files].flatMap(([key, file]) => ['--from-file', `${key}=${file}`]) : []),
  ];
}
