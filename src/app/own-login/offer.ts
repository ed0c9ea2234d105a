/** Offers `--own-login` to a person whose command would otherwise be refused for lack of a configuration file. */

import type { Command } from '../../interfaces/dispatcher/command.ts';
import { type CliOptions, hasNoConfiguration } from '../../interfaces/terminal/command-line.ts';
import { previewRequest } from '../../interfaces/terminal/help.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import { worksReadOnly } from '../../interfaces/terminal/read-only-commands.ts';
import { findInstallation } from '../features.ts';
import { needsInstallation } from '../read-only/answers.ts';
import { ownLoginQuestion } from './cards.ts';
import { isForOwnLogin } from './supported.ts';

interface Offer {
  readonly commands: readonly Command[];
  readonly questions: Pick<Questions, 'hasPerson' | 'confirm'>;
  readonly folder: string;
}

/** Returns the options to run the command with. Throws config-invalid if the person declines. */
export async function offerOwnLogin(
  options: CliOptions,
  { commands, questions, folder }: Offer,
): Promise<CliOptions> {
  const mayAsk = questions.hasPerson && options.output === 'text' && options.ownLogin === undefined;
  if (!mayAsk || !hasNoConfiguration(options)) return options;
  const { name, isDryRun, rawArgs } = previewRequest(commands, options.words);
  const wouldHelp = !worksReadOnly(name, isDryRun) && isForOwnLogin(name, rawArgs);
  if (!wouldHelp || rawArgs['ownLogin'] === false || findInstallation(folder) !== undefined) return options;
  if (!(await questions.confirm(ownLoginQuestion))) throw needsInstallation(name, undefined, false);
  const keepsNewValue = rawArgs['rollback'] === false;
  return { ...options, ownLogin: { yes: false, storeAddress: undefined, keepsNewValue } };
}
