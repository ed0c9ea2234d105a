import { expect, test, vi } from 'vitest';
import { firstValuesOperation } from '../../../../src/features/first-values/write/operation.ts';
import { container, pod } from '../../../support/pods.ts';

const lastExit = { exitCode: 1, isOutOfMemory: false, startedAt: 0, finishedAt: 0 };
const containers = [container({ runningSince: undefined, lastExit })];
const newPods = { since: -1, createdUntil: 0, revisions: ['a'] };

test.each([
  [{ app: 1, database: 1 }, 'pod-failing', 2],
  [{ app: 2, database: 1 }, 'superseded', 0],
])('a later pod that crashes while Vault has %j is reported as %s', async (newest, code, retractions) => {
  const call = { signal: new AbortController().signal };
  const context = {
    call,
    within: () => call,
    clock: { now: () => 0, monotonic: () => 0 },
    vault: { metadata: async (path) => ({ currentVersion: newest[path] }), annotate: vi.fn() },
    workloads: { pods: async () => [pod({ createdAt: 1_000, revision: 'a', containers })] },
    state: {
      paths: Object.keys(newest).map((path) => ({ path, write: { version: 1 } })),
      consumers: [{ kind: 'Deployment', namespace: 'home', name: 'web', state: 'ready', newPods }],
    },
  };
  const change = await firstValuesOperation({}).watch.findChange(context, 0);
  expect(change.consumers).toMatchObject([{ reason: { code } }]);
  expect(context.vault.annotate).toHaveBeenCalledTimes(retractions);
});
