/** `npm run test:pods -- [tutorial | VITEST ARGUMENTS]`: runs the tests with real pods, with one cluster for each project. */

import { spawnSync } from 'node:child_process';
import { isFullRun } from '../../support/sample.ts';
import { isInSandbox } from '../servers/pods/pod-cluster.ts';
import { whyNoPods } from '../servers/pods/requirements.ts';
import { runWithPods } from '../servers/pods/sandbox.ts';

const filters = process.argv.slice(2);

/** The tutorial needs a cluster in which the bot was never installed. */
function selectProjects(): readonly string[] {
  if (filters.some((filter) => filter.includes('tutorial'))) return ['tutorial'];
  return isFullRun && filters.length === 0 && !isInSandbox() ? ['tutorial', 'pods'] : ['pods'];
}

for (const project of selectProjects()) {
  const args = ['run', '--project', project, ...filters];
  // If the machine can't run pods, Vitest still runs, to report each test as skipped with the reason.
  const code =
    isInSandbox() || (await whyNoPods())
      ? (spawnSync('vitest', args, { stdio: 'inherit' }).status ?? 1)
      : await runWithPods(['vitest', ...args]);
  process.exitCode ||= code;
}
