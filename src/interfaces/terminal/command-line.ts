/** Separates the CLI's own flags from the command and its arguments. */

import { existsSync, lstatSync } from 'node:fs';

const defaultConfig = 'chatelaine.yaml';

export type ParsedCommandLine =
  { readonly kind: 'run'; readonly options: CliOptions } | { readonly kind: 'wrong'; readonly why: string };

export const outputFormats = ['text', 'json', 'csv'] as const;

export interface OwnLoginFlags {
  readonly yes: boolean;
  /** The stores' URL for the Vault at VAULT_ADDR. */
  readonly storeAddress: string | undefined;
  /** The files that have the first values of `secret new`, by key. */
  readonly files?: ReadonlyMap<string, string>;
  /** Set by `--no-rollback`: nothing may restore or offer the old value, which may have leaked. */
  readonly keepsNewValue?: boolean;
  /** Whether that flag was typed. `offerOwnLogin` derives `keepsNewValue` from this and the command. */
  readonly hasNoRollback?: boolean;
}

export interface CliOptions {
  readonly config: string;
  /** Whether `--config` or CHATELAINE_CONFIG gave `config`. */
  readonly isConfigNamed: boolean;
  /** The value of `--config`. */
  readonly configFlag?: string | undefined;
  /** `--kubeconfig` and `--context`, which choose the cluster if there is no configuration file. */
  readonly cluster: { readonly kubeconfig?: string | undefined; readonly context?: string | undefined };
  readonly output: (typeof outputFormats)[number];
  /** Whether `--exit-code` was passed. */
  readonly failIfUnhealthy: boolean;
  readonly isVerbose: boolean;
  /** Set by `readOwnLoginFlags`, for `--own-login` without a configuration file. */
  readonly ownLogin?: OwnLoginFlags;
  /** The command and its arguments. If there are none, the bot starts. */
  readonly words: readonly string[];
}

/** Extracts the flags in `CliOptions` and their short forms, and expands `-h` to `--help`. */
export function readCommandLine(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): ParsedCommandLine {
  // Everything after `--` belongs to the command, whatever it looks like.
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  const general = parseFlags(argv.slice(0, end), ['--config', '--output']);
  // `init` reads the cluster's flags itself.
  const own = parseFlags(general.words, general.words[0] === 'init' ? [] : ['--kubeconfig', '--context']);
  const { words } = own;
  const flags = new Map([...general.flags, ...own.flags]);
  const flagWithoutValue = general.flagWithoutValue ?? own.flagWithoutValue;
  if (flagWithoutValue !== undefined) return { kind: 'wrong', why: `${flagWithoutValue} requires a value` };
  const output = outputFormats.find((each) => each === (flags.get('--output') ?? 'text'));
  if (output === undefined || (output === 'csv' && !isList(words)))
    return { kind: 'wrong', why: '--output must be text or json, or csv for secret list' };
  const named = flags.get('--config') ?? env['CHATELAINE_CONFIG'];
  const rest = [
    ...words.filter((word) => word !== '--exit-code' && word !== '--verbose'),
    ...argv.slice(end),
  ];
  return {
    kind: 'run',
    options: {
      config: named ?? defaultConfig,
      isConfigNamed: named !== undefined,
      configFlag: flags.get('--config'),
      cluster: { kubeconfig: flags.get('--kubeconfig'), context: flags.get('--context') },
      output,
      failIfUnhealthy: words.includes('--exit-code'),
      isVerbose: words.includes('--verbose'),
      words: rest,
    },
  };
}

/**
 * Whether a person typed just `chatelaine`, with no configuration to run the bot with. The image sets
 * CHATELAINE_CONFIG, and a service has no terminal, so both still fail if their configuration is missing.
 */
export function isLookingForHelp(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
  isTerminal: boolean,
): boolean {
  return (
    argv.length === 0 && isTerminal && env['CHATELAINE_CONFIG'] === undefined && !existsSync(defaultConfig)
  );
}

/** A file that was named but is missing, or a broken link, is an error instead. */
export function hasNoConfiguration({ config, isConfigNamed }: CliOptions): boolean {
  return !isConfigNamed && lstatSync(config, { throwIfNoEntry: false }) === undefined;
}

/** The cluster's flags as they were typed, for commands that a message suggests. */
export function clusterFlags({ cluster }: Pick<CliOptions, 'cluster'>): readonly string[] {
  return Object.entries(cluster).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, value],
  );
}

function isList([group, word]: readonly string[]): boolean {
  return group === 'secret' && (word === 'list' || word === 'ls');
}

interface ParsedFlags {
  readonly words: readonly string[];
  readonly flags: ReadonlyMap<string, string>;
  /** Every flag with its value, including those that were repeated. */
  readonly given: readonly (readonly [name: string, value: string])[];
  readonly flagWithoutValue?: string;
}

const shortForms: ReadonlyMap<string, string> = new Map([
  ['-h', '--help'],
  ['--json', '--output=json'],
  ['-ojson', '--output=json'],
  ['-ocsv', '--output=csv'],
  ['-otext', '--output=text'],
]);

function expand(word: string): string {
  return shortForms.get(word) ?? word.replace(/^-o(?==|$)/, '--output');
}

export function parseFlags(argv: readonly string[], names: readonly string[]): ParsedFlags {
  const words: string[] = [];
  const given: [string, string][] = [];
  const remaining = [...argv];
  for (let typed = remaining.shift(); typed !== undefined; typed = remaining.shift()) {
    const word = expand(typed);
    const [name, inline] = splitFlag(word);
    if (!names.includes(name)) {
      words.push(word);
      continue;
    }
    const value = inline ?? remaining.shift();
    if (value === undefined) return { words, given, flags: new Map(given), flagWithoutValue: name };
    given.push([name, value]);
  }
  return { words, given, flags: new Map(given) };
}

function splitFlag(word: string): readonly [string, string | undefined] {
  const at = word.indexOf('=');
  return at < 0 ? [word, undefined] : [word.slice(0, at), word.slice(at + 1)];
}
