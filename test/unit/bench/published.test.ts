import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  compareWithPublished,
  type FigureName,
  figures,
  findFigure,
  readPublishedPage,
} from '../../load/bench/published.ts';

const page = `| Resident memory | 100 MB, or 146 MB with cached metadata |
| \`/secret list --sort age\` | 21 s at first, then 580 ms |
| \`/secret leaked\` on 1,000 paths | 16.8 s and 147 MB |`;

test.each(Object.keys(figures) as FigureName[])('the README has the figure for: %s', (name) => {
  expect(findFigure(readPublishedPage(), name)).toBeGreaterThan(0);
});

test('a benchmark reports each figure', () => {
  const files = globSync(join(import.meta.dirname, '../../load/bench/**/*.ts'));
  const code = files.flatMap((file) => (file.endsWith('published.ts') ? [] : readFileSync(file, 'utf8')));
  // The name of these two is put together from the kind of read.
  const names = Object.keys(figures).map((name) => name.replace(/data(From)?, s$/, ''));
  expect(names.filter((name) => !code.some((text) => text.includes(name)))).toEqual([]);
});

test.each([
  ['warm list by age, ms', 2_900, '5.00 (2900 and 580)', false],
  ['warm list by age, ms', 812, '1.40 (812 and 580)', true],
  ['memory at rest, MB', 140, '1.40 (140 and 100)', false],
  ['memory at rest, MB', Number.NaN, 'NaN (NaN and 100)', false],
  ['leak of 1,000 paths, MB', 147, '1.00 (147 and 147)', true],
])('%s: %d is shown as %s', (name, value, measured, met) => {
  const rows = [
    { what: 'unpublished', measured: '' },
    { what: 'published', measured: '', figures: { [name]: value } },
  ];
  expect(compareWithPublished(rows, page)).toMatchObject([{ measured, met }]);
});

test.each([
  ['missing', ''],
  ['ambiguous', page + page],
])('a figure that is %s is an error', (_, text) => {
  expect(() => findFigure(text, 'warm list by age, ms')).toThrow('README.md must have');
});
