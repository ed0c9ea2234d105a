/** Keeps the manual's sample output true. A sample is a `text` block with some of the lines of a message. */

import { readFileSync, writeFileSync } from 'node:fs';

export const isUpdating = process.env['UPDATE_EXAMPLES'] !== undefined;

const withoutDates = (line: string): string => line.replaceAll(/\d{4}-\d\d-\d\d/g, 'DATE');

function similarity(a: string, b: string): number {
  const [one, other] = [new Set(a.split(/\s+/)), new Set(b.split(/\s+/))];
  return one.intersection(other).size / one.union(other).size;
}

/** Replaces each line that the bot didn't show with the most similar one that it did. */
export function correctSample(sample: string, shown: readonly string[]): string {
  return sample.replaceAll(/.+/g, (line) =>
    shown.map(withoutDates).includes(withoutDates(line))
      ? line
      : shown.toSorted((a, b) => similarity(b, line) - similarity(a, line))[0],
  );
}

export function updateSample(path: string, sample: string, shown: readonly string[]): void {
  writeFileSync(
    path,
    readFileSync(path, 'utf8').replace(sample, () => correctSample(sample, shown)),
  );
}
