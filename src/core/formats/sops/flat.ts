/** Splits a SOPS file in dotenv or INI format into its own lines and those of its metadata, as sops 3.13 reads them. */

export interface FlatPair {
  readonly key: string;
  readonly value: string;
  readonly line: number;
  readonly isMetadata: boolean;
}

/** Returns undefined for another format, or the number of a line that is neither a pair nor a comment. */
export function readPairs(text: string): readonly FlatPair[] | number | undefined {
  if (/^sops_mac=/m.test(text)) return pairsIn(text, readDotenvLine);
  return /^\[sops\]\r?$/m.test(text) ? pairsIn(withoutLongValues(text), createIniReader()) : undefined;
}

type LineReader = (line: string) => Omit<FlatPair, 'line'> | 'skipped' | undefined;

function pairsIn(text: string, read: LineReader): readonly FlatPair[] | number {
  const pairs: FlatPair[] = [];
  for (const [index, line] of text.split(/\r?\n/).entries()) {
    const pair = line.trim() === '' ? 'skipped' : read(line);
    if (pair === undefined) return index + 1;
    if (pair !== 'skipped') pairs.push({ ...pair, line: index + 1 });
  }
  return pairs;
}

function split(line: string, isMetadata: boolean): ReturnType<LineReader> {
  const at = line.indexOf('=');
  return at < 0 ? undefined : { key: line.slice(0, at).trim(), value: line.slice(at + 1).trim(), isMetadata };
}

/** Only a `#` in the first column starts a comment. */
function readDotenvLine(line: string): ReturnType<LineReader> {
  return line.startsWith('#') ? 'skipped' : split(line.replace(/^sops_/, ''), line.startsWith('sops_'));
}

function createIniReader(): LineReader {
  let isMetadata = false;
  return (line) => {
    const start = line.trim().charAt(0);
    if (start === '[') isMetadata = line.trim() === '[sops]';
    return '[#;'.includes(start) ? 'skipped' : split(line, isMetadata);
  };
}

/** A plaintext value in triple quotes can have several lines. Its line breaks stay, so that the numbers do. */
function withoutLongValues(text: string): string {
  return text.replace(/""".*?"""/gs, (value) => `"""${value.replace(/[^\n]/g, '')}`);
}
