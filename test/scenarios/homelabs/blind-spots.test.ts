import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { blindSpots } from './judge/blind-spots.ts';

test('the judge excuses only what the manual says that the bot can’t see', () => {
  const page = readFileSync(new URL('../../../docs/verification.md', import.meta.url), 'utf8');
  const section = page.split(/^## /m).find((each) => each.startsWith("What the bot can't see")) ?? '';
  const listed = section.split('\n').flatMap((line) => /^- (.*)/.exec(line)?.[1] ?? []);
  expect(listed).toEqual(blindSpots.map(({ sentence }) => sentence));
});

test('there are at most ten blind spots', () => {
  expect(blindSpots.length).toBeLessThanOrEqual(10);
});
