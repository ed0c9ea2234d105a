/** Gives each key of `set --from-file` its file. No error quotes a word, which may be a mistyped value. */

import type { ChatelaineError } from '../../core/errors.ts';
import { KeyName } from '../../core/names/names.ts';
import { type FileValue, type TerminalContext, type ValueFiles, valueFileError } from './terminal.ts';

interface KeyFiles {
  readonly keys: readonly KeyName[];
  /** In the order of the keys. A single file may come without a key, for a secret that has only one. */
  readonly files: readonly string[];
}

/** Takes one `FILE`, or a `KEY=FILE` for each key. Without `typed` keys, the words name them. Throws bad-argument. */
export function pairFiles(
  valueFiles: Pick<ValueFiles, 'exists'> | undefined,
  typed: readonly KeyName[],
  words: readonly string[],
): KeyFiles {
  const pairs = words.flatMap((word) => {
    const [, name, file] = /^([^=]+)=(.+)$/s.exec(word) ?? [];
    const key = KeyName.safeParse(name).data;
    return key === undefined || file === undefined ? [] : [[key, file] as const];
  });
  // A file's own name may contain `=`.
  const isPlain = (word: string): boolean => pairs.length === 0 || valueFiles?.exists(word) !== false;
  if (words.length === 1 && words.every(isPlain)) return { keys: typed, files: words };
  const byKey = new Map(pairs);
  const keys = [...new Set(typed.length > 0 ? typed : byKey.keys())];
  const files = keys.flatMap((key) => byKey.get(key) ?? []);
  if (files.length !== keys.length || files.length !== words.length) throw unpairedError();
  if (files.filter((file) => file === '-').length > 1)
    throw valueFileError('standard input can only supply one value', 'Put the others in files.');
  return { keys, files };
}

/** Reads every file before anything is written. Throws bad-argument. */
export async function readKeyFiles(
  { valueFiles, call }: Pick<TerminalContext, 'call'> & { readonly valueFiles: ValueFiles },
  { keys, files }: KeyFiles,
): Promise<ReadonlyMap<KeyName, FileValue>> {
  if (new Set(keys).size !== files.length) throw unpairedError();
  const values = new Map<KeyName, FileValue>();
  for (const [at, key] of keys.entries()) {
    const file = files[at];
    if (file === undefined) throw unpairedError();
    values.set(key, await valueFiles.read(file, call));
  }
  return values;
}

export function requireValueFiles({ valueFiles }: Pick<TerminalContext, 'valueFiles'>): ValueFiles {
  if (valueFiles !== undefined) return valueFiles;
  throw valueFileError('--from-file only works in the CLI', 'Run the command without it.');
}

function unpairedError(): ChatelaineError {
  return valueFileError(
    'the files don’t match the keys',
    'Add --from-file KEY=FILE once for each key that you set.',
  );
}
