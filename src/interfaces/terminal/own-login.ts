/** The flags and commands with which the CLI makes changes without a configuration file. */

import { type CliOptions, hasNoConfiguration, type OwnLoginFlags, parseFlags } from './command-line.ts';

const changes = ['secret rotate', 'secret set', 'secret sync', 'secret undo', 'secret policy', 'secret new'];

export function worksWithOwnLogin(name: string): boolean {
  return changes.includes(name);
}

/** Takes the flags out of the words. With a configuration file they stay, because `undo` has its own `--own-login`. */
export function readOwnLoginFlags(options: CliOptions): Pick<CliOptions, 'words' | 'ownLogin'> {
  const { words } = options;
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  const typed = words.slice(0, end);
  if (!typed.includes('--own-login') || !hasNoConfiguration(options)) return { words };
  const rest = typed.filter((word) => word !== '--own-login' && word !== '--yes');
  const address = parseFlags(rest, ['--store-address']);
  const { files, words: left } = readFileFlags(address.words);
  const storeAddress = address.flagWithoutValue === undefined ? address.flags.get('--store-address') : '';
  return {
    words: [...left, ...words.slice(end)],
    ownLogin: { yes: typed.includes('--yes'), storeAddress, files },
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

/** The flags for a command that a message suggests. `--yes` isn't among them, because it was meant for another plan. */
export function ownLoginFlagsFor(
  line: string,
  { storeAddress, files = new Map() }: OwnLoginFlags,
): readonly string[] {
  const words = line.slice(1).split(' ');
  if (!worksWithOwnLogin(words.slice(0, 2).join(' '))) return [];
  return [
    ...(words.includes('--own-login') ? [] : ['--own-login']),
    ...(storeAddress ? ['--store-address', storeAddress] : []),
    ...(words[1] === 'new' ? [...files].flatMap(([key, file]) => ['--from-file', `${key}=${file}`]) : []),
  ];
}
