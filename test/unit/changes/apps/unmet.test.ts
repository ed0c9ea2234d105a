import { expect, test } from 'vitest';
import { surveyApps } from '../../../../src/changes/apps/survey.ts';
import { findUnmet } from '../../../../src/changes/apps/unmet.ts';
import { externalSecret, FakeCluster } from '../../../support/fake-cluster.ts';
import { container, pod } from '../../../support/pods.ts';

const syncedAt = Date.parse('2026-06-01T00:00:00Z');

test.each([
  [10, []],
  [31, ['secret-awaited']],
])(
  '%i seconds after a first sync, a pod that still waits for the Secret gives %o',
  async (seconds, codes) => {
    const ready = { status: 'True', reason: 'SecretSynced', since: new Date(syncedAt).toISOString() };
    const secret = { ...externalSecret('apps/web', ['apps/web#token']), ready };
    const owner = { kind: 'Deployment', namespace: 'apps', name: 'web' };
    const waiting = container({ runningSince: undefined, lacks: { secret: secret.targetSecret } });
    const cluster = Object.assign(new FakeCluster(), {
      unreadyWorkloads: () => [{ ...owner, requires: [{ secret: secret.targetSecret, keys: [] }] }],
      pods: async () => [pod({ owner, createdAt: 0, isReady: false, containers: [waiting] })],
    });
    cluster.add(secret);
    const context = {
      secretSync: cluster,
      workloads: cluster,
      clock: { now: () => syncedAt + seconds * 1000 },
      call: { signal: new AbortController().signal },
    };
    const survey = await surveyApps(context, { secrets: [secret], includes: () => true }, 'unready');
    expect(findUnmet(context, survey, () => undefined).map(({ reason }) => reason.code)).toEqual(codes);
  },
);
