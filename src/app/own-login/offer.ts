/** Implies `--own-login` for a person whose command would otherwise be refused for lack of a configuration file. */

import type { Command } from '../../interfaces/dispatcher/command.ts';
import { type CliOptions, hasNoConfiguration } from '../../interfaces/terminal/command-line.ts';
import { previewRequest } from '../../interfaces/terminal/help.ts';
import { worksReadOnly } from '../../interfaces/terminal/read-only-commands.ts';
import { findInstallation } from '../features.ts';
import { isForOwnLogin } from './supported.ts';

interface Offer {
  readonly commands: readonly Command[];
  readonly hasPerson: boolean;
  readonly folder: string;
}

/** Returns the options to run the command with. The plan names the login, and the person has to confirm it. */
export function offerOwnLogin(options: CliOptions, offer: Offer): CliOptions {
  const ownLogin = options.ownLogin ?? impliedLogin(options, offer);
  if (ownLogin === undefined) return options;
  const { name, rawArgs } = previewRequest(offer.commands, options.words);
  const keepsNewValue = ownLogin.hasNoRollback || rawArgs['rollback'] === false || name === 'secret leaked';
  return { ...options, ownLogin: { ...ownLogin, keepsNewValue } };
}

function impliedLogin(options: CliOptions, { commands, hasPerson, folder }: Offer): CliOptions['ownLogin'] {
  if (!hasPerson || options.output !== 'text' || !hasNoConfiguration(options)) return undefined;
  const { name, isDryRun, rawArgs } = previewRequest(commands, options.words);
  const wouldHelp = !worksReadOnly(name, isDryRun) && isForOwnLogin(name, rawArgs);
  if (!wouldHelp || rawArgs['ownLogin'] === false || findInstallation(folder) !== undefined) return undefined;
  return { yes: false, storeAddress: undefined };
}
