import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { blindSpots, leakLimits } from './judge/blind-spots.ts';

test.each([
  ['verification.md', /^- (.*)/, blindSpots],
  ['leaks.md', /^- \*\*(.*?)[.,]?\*\*/, leakLimits],
])('the judge excuses only what %s says that the bot can’t see', (file, entry, excuses) => {
  const page = readFileSync(new URL(`../../../docs/${file}`, import.meta.url), 'utf8');
  const section = page.split(/^## /m).find((each) => each.startsWith("What the bot can't see")) ?? '';
  const listed = section.split('\n').flatMap((line) => entry.exec(line)?.[1] ?? []);
  expect(listed).toEqual(excuses.map(({ sentence }) => sentence));
});

test('there are at most ten blind spots', () => {
  expect(blindSpots.length).toBeLessThanOrEqual(10);
});
