/** `npm run test:pods -- [smoke | tutorial | VITEST ARGUMENTS]`: runs the tests with real pods, with one cluster for each project. */

import { spawnSync } from 'node:child_process';
import { isFullRun } from '../../support/sample.ts';
import { isInSandbox } from '../servers/pods/pod-cluster.ts';
import { whyNoPods } from '../servers/pods/requirements.ts';
import { runWithPods, runWithSmokePods } from '../servers/pods/sandbox.ts';

const args = process.argv.slice(2);

/** `.ci/run` reports a stage that exits with this code as skipped. */
const skippedCode = 77;

/** These projects install the bot differently, so each needs a cluster of its own. */
const separate = ['smoke', 'tutorial'];

function selectProjects(): readonly string[] {
  if (args.length === 0)
    return isInSandbox() ? ['pods'] : ['smoke', ...(isFullRun ? ['tutorial'] : []), 'pods'];
  const named = separate.filter((project) => args.some((arg) => arg.includes(project)));
  const namesOtherFile = args.some((arg) => /pods\/[^/]+\.test\.ts$/.test(arg));
  return named.length === 0 || namesOtherFile ? [...named, 'pods'] : named;
}

const reason = !isInSandbox() && (await whyNoPods());
if (reason) {
  console.error(`Skipped the tests: ${reason}.`);
  process.exit(skippedCode);
}

for (const project of selectProjects()) {
  const command = ['run', '--project', project, ...args];
  const runInCluster = project === 'smoke' ? runWithSmokePods : runWithPods;
  const code = isInSandbox()
    ? (spawnSync('vitest', command, { stdio: 'inherit' }).status ?? 1)
    : await runInCluster(['vitest', ...command]);
  process.exitCode ||= code;
}
