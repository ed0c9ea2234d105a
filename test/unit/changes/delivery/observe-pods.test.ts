import { expect, test } from 'vitest';
import { findHealthProblem } from '../../../../src/changes/delivery/observe-pods.ts';
import { container, pod } from '../../../support/pods.ts';

const second = 1_000;

/** Times are in seconds. The pod's sandbox was reported at 0, and it is now 100. */
test.each([
  ['was stopped by a second reboot', { created: -900, run: [-300, -60], since: 1 }, undefined],
  ['was new when its node rebooted', { created: -200, run: [-190, -60], since: 1 }, undefined],
  ['waited for its database after a reboot', { created: -900, run: [1, 60], since: 61 }, undefined],
  ['has only just been restarted', { created: -900, run: [1, 90], since: 91 }, 'pod-failing'],
  ['crashed in its first sandbox', { created: -20, run: [-2, 60], since: 61 }, 'pod-failing'],
  ['crashed long before the reboot', { created: -900, run: [-700, -400], since: 1 }, 'pod-failing'],
])('a ready pod that %s', (_what, { created, run: [started = 0, finished = 0], since }, code) => {
  const lastExit = {
    exitCode: 1,
    isOutOfMemory: false,
    startedAt: started * second,
    finishedAt: finished * second,
  };
  const containers = [container({ restartCount: 2, runningSince: since * second, lastExit })];
  const pods = [pod({ createdAt: created * second, sandboxChangedAt: 0, containers })];
  const limits = { settleSeconds: 30, rolloutSeconds: 300 };
  expect(findHealthProblem(pods, { now: () => 100 * second }, limits)?.code).toBe(code);
});
