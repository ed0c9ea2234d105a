/** Stores how many seconds each slow test file took. The times only decide the order of the files. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export type FileTimes = Readonly<Record<string, number>>;

const file = join(import.meta.dirname, 'file-times.json');

export function readFileTimes(): FileTimes {
  return JSON.parse(readFileSync(file, 'utf8'));
}

/** Keeps the times of the files that didn't run, unless they were deleted. */
export function updateFileTimes(measured: FileTimes): void {
  const times = Object.entries({ ...readFileTimes(), ...measured })
    .filter(([path]) => existsSync(join(import.meta.dirname, '../..', path)))
    .toSorted(([a], [b]) => (a < b ? -1 : 1));
  writeFileSync(file, `${JSON.stringify(Object.fromEntries(times), undefined, 2)}\n`);
}
