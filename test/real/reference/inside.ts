/** The sandbox's main program. The test starts the cluster itself, so that it can cut the power. */

import { spawnSync } from 'node:child_process';
import { isolate, scratch } from '../servers/pods/isolate.ts';

isolate();
// A failed test leaves Vault broken, so the others would only time out.
const args = ['run', '--project=reference', '--bail=1', '--reporter=verbose', ...process.argv.slice(2)];
process.exitCode =
  spawnSync('vitest', args, { env: { ...process.env, TMPDIR: scratch }, stdio: 'inherit' }).status ?? 1;
