/** Separates the global flags on the command line from the command. */

export type ParsedCommandLine =
  | { readonly kind: 'run'; readonly options: CliOptions }
  | { readonly kind: 'wrong'; readonly why: string };

export interface CliOptions {
  readonly config: string;
  readonly output: 'text' | 'json';
  readonly words: readonly string[];
}

/**
 * Separates `--config FILE` and `--output text|json` from the command and its arguments. An empty command starts the
 * bot.
 */
export function readCommandLine(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): ParsedCommandLine {
  // Everything after `--` belongs to the command, whatever it looks like.
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  const { words, flags, flagWithoutValue } = parseFlags(argv.slice(0, end));
  if (flagWithoutValue !== undefined) return { kind: 'wrong', why: `${flagWithoutValue} needs a value` };
  const output = flags.get('--output') ?? 'text';
  if (output !== 'text' && output !== 'json') return { kind: 'wrong', why: '--output is text or json' };
  const config = flags.get('--config') ?? env['CHATELAINE_CONFIG'] ?? 'chatelaine.yaml';
  return { kind: 'run', options: { config, output, words: [...words, ...argv.slice(end)] } };
}

interface ParsedFlags {
  readonly words: readonly string[];
  readonly flags: ReadonlyMap<string, string>;
  readonly flagWithoutValue?: string;
}

function parseFlags(argv: readonly string[]): ParsedFlags {
  const words: string[] = [];
  const flags = new Map<string, string>();
  const remaining = [...argv];
  for (let word = remaining.shift(); word !== undefined; word = remaining.shift()) {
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
