import { expect, test } from 'vitest';
import { generateHomelabs } from './generate/generate.ts';
import { judge } from './judge/judge.ts';
import { summarize } from './report.ts';
import type { Story } from './run/play.ts';

test('the views agree with the pods and with each other, for a fixed sample of generated apps', async () => {
  const stories: Story[] = [];
  const failures = await judge(generateHomelabs(1, 100), ['A', 'B'], (more) => stories.push(...more));
  expect(failures.map(summarize)).toEqual([]);
  // A bot that posted no alerts would pass rule A.
  const stuck = stories.filter(
    ({ first: { truth } }) =>
      truth.externalSecret === 'ready' &&
      truth.lacks.some(({ isStuck, key }) => isStuck && key !== undefined),
  );
  expect(stuck.filter(({ first }) => first.alerts.length > 0)).not.toEqual([]);
}, 900_000);
