/** Compares results with the figures in README.md. That shows a slow decline, which a comparison of two releases misses. */

import { readFileSync } from 'node:fs';
import type { Row } from './report.ts';

/** How many times its published figure a result may be. These allow for the variation between runs. */
const maxRatios = { time: 1.5, ratio: 1.2, memory: 1.1 } as const;

/** Each figure's kind, and the text around it in README.md. `#` stands for its number, and `*` for another one. */
export const figures = {
  'acknowledgement, ratio': ['time', 'ms: #× a minimal Bolt app'],
  'rotation on mocks, ratio': ['ratio', '| One rotation | #× the plain loop'],
  '--help, ratio': ['ratio', 'ms: #× an empty script'],
  'leak of 1,000 paths, s': ['time', 'on 1,000 paths | # s'],
  'leak of 1,000 paths, MB': ['memory', 'on 1,000 paths | * s and # MB'],
  'leak of 500 keys with dataFrom, s': ['time', '# s of CPU time if `dataFrom`'],
  'leak of 500 keys with data, s': ['time', 'and # s with `data`'],
  'memory at rest, MB': ['memory', '| Resident memory | # MB'],
  'memory with cached metadata, MB': ['memory', '# MB with cached metadata'],
  'first list by age, s': ['time', '| # s at first'],
  'warm list by age, ms': ['time', 'at first, then # ms'],
  'CPU time of a list of overdue keys, ms': ['time', '| # ms of CPU time once warm'],
  'peak memory of a list of overdue keys, MB': ['memory', 'once warm, and a peak of # MB'],
  'search for login checks, s': ['time', 'search for login checks | # s'],
  'memory with 10 clusters, ratio': ['memory', 'relative to one | Memory #'],
  'start with 10 clusters, ratio': ['ratio', 'relative to one | Memory *, startup #'],
  'rotation on real servers, ratio': ['ratio', '| One rotation | * ms: #× the plain loop'],
  'sync of 1,000 readers, s': ['time', 'readers of one path | *, * and # s'],
  'database password, ratio': ['ratio', 'until a login works | * ms: #×'],
  'resync after an unseal, ratio': ['ratio', '#× a loop that checks nothing'],
  'alert about a seal, s': ['time', '| A seal | # s'],
  'alert about a crash, s': ['time', '| A crash | # s'],
  'automatic undo, s': ['time', 'from the crash to a ready pod | * | Mean # s'],
} as const satisfies Record<string, readonly [keyof typeof maxRatios, string]>;

export type FigureName = keyof typeof figures;

export function readPublishedPage(): string {
  return readFileSync(new URL('README.md', import.meta.url), 'utf8');
}

/** Throws unless the page has the figure exactly once. */
export function findFigure(page: string, name: FigureName): number {
  const [, text] = figures[name];
  const number = String.raw`\d+(?:\.\d+)?`;
  const pattern = text
    .replace(/[|.()]/g, String.raw`\$&`)
    .replaceAll('*', number)
    .replace('#', `(${number})`);
  const found = [...page.matchAll(new RegExp(pattern, 'g'))];
  if (found.length !== 1) throw new Error(`README.md must have “${text}” once, not ${found.length} times`);
  return Number(found[0]?.[1]);
}

/** Returns a row for each published figure among the results. One that couldn't be measured counts as missed. */
export function compareWithPublished(rows: readonly Row[], page: string): readonly Row[] {
  const results = rows.flatMap((row) => Object.entries(row.figures ?? {}) as [FigureName, number][]);
  return results.map(([name, value]) => {
    const published = findFigure(page, name);
    const [ratio, max] = [value / published, maxRatios[figures[name][0]]];
    return {
      what: `relative to the published figure: ${name}`,
      measured: `${ratio.toFixed(2)} (${Number(value.toPrecision(3))} and ${published})`,
      target: `≤ ${max}`,
      met: ratio <= max,
    };
  });
}
