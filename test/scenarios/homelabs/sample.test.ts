import { expect, test } from 'vitest';
import { generateHomelabs, namespaceOf } from './generate/generate.ts';
import { parseApp } from './generate/variants.ts';
import { judge } from './judge/judge.ts';
import { summarize } from './report.ts';
import type { Story } from './run/play.ts';

/** Larger runs found faults in these. */
const found = [
  'radarr (template: own names, policy: deletion policy, workload: CronJob, mistake: path typo)',
  'lidarr (restarts: by Reloader, action: write in Vault); sonarr (reads: find, takes: envFrom)',
  'wiki (reads: several paths, mistake: other namespace); paperless (reads: several paths)',
].map((line, at) => ({ namespace: namespaceOf(1000 + at), apps: line.split(';').map(parseApp) }));

test('the views agree with the pods and with each other, for a fixed sample of generated apps', async () => {
  const stories: Story[] = [];
  const failures = await judge([...generateHomelabs(1, 100), ...found], ['A', 'B'], (more) =>
    stories.push(...more),
  );
  expect(failures.map(summarize)).toEqual([]);
  // A bot that posted no alerts would pass rule A.
  const stuck = stories.filter(
    ({ first: { truth } }) =>
      truth.externalSecret === 'ready' &&
      truth.lacks.some(({ isStuck, key }) => isStuck && key !== undefined),
  );
  expect(stuck.filter(({ first }) => first.alerts.length > 0)).not.toEqual([]);
}, 900_000);
