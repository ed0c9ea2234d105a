/** Separates the CLI's own flags from the command and its arguments. */

import { existsSync } from 'node:fs';

const defaultConfig = 'chatelaine.yaml';

export type ParsedCommandLine =
  | { readonly kind: 'run'; readonly options: CliOptions }
  | { readonly kind: 'wrong'; readonly why: string };

export const outputFormats = ['text', 'json', 'csv'] as const;

export interface CliOptions {
  readonly config: string;
  readonly output: (typeof outputFormats)[number];
  /** Whether `--exit-code` was passed. */
  readonly failIfUnhealthy: boolean;
  /** The command and its arguments. If there are none, the bot starts. */
  readonly words: readonly string[];
}

/** Extracts `--config`, `--output`, `--exit-code` and their short forms, and expands `-h` to `--help`. */
export function readCommandLine(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): ParsedCommandLine {
  // Everything after `--` belongs to the command, whatever it looks like.
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  const { words, flags, flagWithoutValue } = parseFlags(argv.slice(0, end));
  if (flagWithoutValue !== undefined) return { kind: 'wrong', why: `${flagWithoutValue} requires a value` };
  const output = outputFormats.find((each) => each === (flags.get('--output') ?? 'text'));
  if (output === undefined || (output === 'csv' && !isList(words)))
    return { kind: 'wrong', why: '--output must be text or json, or csv for secret list' };
  const config = flags.get('--config') ?? env['CHATELAINE_CONFIG'] ?? defaultConfig;
  const rest = [...words.filter((word) => word !== '--exit-code'), ...argv.slice(end)];
  return {
    kind: 'run',
    options: { config, output, failIfUnhealthy: words.includes('--exit-code'), words: rest },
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

function isList([group, word]: readonly string[]): boolean {
  return group === 'secret' && (word === 'list' || word === 'ls');
}

interface ParsedFlags {
  readonly words: readonly string[];
  readonly flags: ReadonlyMap<string, string>;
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

function parseFlags(argv: readonly string[]): ParsedFlags {
  const words: string[] = [];
  const flags = new Map<string, string>();
  const remaining = [...argv];
  for (let typed = remaining.shift(); typed !== undefined; typed = remaining.shift()) {
    const word = expand(typed);
    const [name, inline] = splitFlag(word);
    if (name !== '--config' && name !== '--output') {
      words.push(word);
      continue;
    }
    const value = inline ?? remaining.shift();
    if (value === undefined) return { words, flags, flagWithoutValue: name };
    flags.set(name, value);
  }
  return { words, flags };
}

function splitFlag(word: string): readonly [string, string | undefined] {
  const at = word.indexOf('=');
  return at < 0 ? [word, undefined] : [word.slice(0, at), word.slice(at + 1)];
}
