/** The flags and commands with which the CLI makes changes without a configuration file. */

import { type CliOptions, hasNoConfiguration, type OwnLoginFlags, parseFlags } from './command-line.ts';

const changes = ['rotate', 'set', 'sync', 'undo', 'policy', 'new', 'leaked', 'revoked', 'dismiss'];

export function worksWithOwnLogin(name: string): boolean {
  return changes.some((each) => name === `secret ${each}`);
}

/**
 * Takes the flags out of the words. With a configuration file they stay, because `undo` has its own `--own-login`. Only
 * `--yes` goes: that CLI runs a plan without findings anyway.
 */
export function readOwnLoginFlags(
  options: CliOptions,
  env: NodeJS.ProcessEnv,
): Pick<CliOptions, 'words' | 'ownLogin'> {
  const { words } = options;
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  const typed = words.slice(0, end);
  const isDefault =
    /^(?:1|true)$/.test(env['CHATELAINE_OWN_LOGIN'] ?? '') && !typed.includes('--no-own-login');
  if (!hasNoConfiguration(options))
    return { words: [...typed.filter((word) => word !== '--yes'), ...words.slice(end)] };
  if (!(isDefault || typed.includes('--own-login'))) return { words };
  // `rotate` has a `--no-rollback` of its own.
  const taken = ['--own-login', '--yes', ...(words[1] === 'set' ? ['--no-rollback'] : [])];
  const rest = typed.filter((word) => !taken.includes(word));
  const hasNoRollback = typed.includes('--no-rollback');
  const address = parseFlags(rest, ['--store-address']);
  const { files, words: left } = readFileFlags(address.words);
  const storeAddress = address.flagWithoutValue === undefined ? address.flags.get('--store-address') : '';
  return {
    words: [...left, ...words.slice(end)],
    ownLogin: { yes: typed.includes('--yes'), storeAddress, files, hasNoRollback },
  };
}

/** Reads `new --from-file KEY=FILE`, which implies that the key isn't generated. A malformed flag stays, and is refused. */
function readFileFlags(words: readonly string[]): Pick<CliOptions, 'words'> & Pick<OwnLoginFlags, 'files'> {
  const { words: left, given, flagWithoutValue } = parseFlags(words, ['--from-file']);
  const files = new Map(
    given
      .map(([, value]) => /^([\w.-]+)=(.+)$/.exec(value) ?? [])
      .map(([, key = '', file = '']) => [key, file]),
  );
  if (words[1] !== 'new' || flagWithoutValue !== undefined || files.has('')) return { words };
  return { files, words: [...left, ...[...files.keys()].flatMap((key) => ['--source', `${key}=enter`])] };
}
