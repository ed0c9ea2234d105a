import { expect, onTestFinished, test } from 'vitest';
import { isValueSuspect } from '../../../../../src/changes/delivery/blame.ts';
import { notCreatedReason } from '../../../../../src/changes/delivery/pods/not-created.ts';
import { splitByCluster } from '../../../../../src/changes/delivery/rollout-order.ts';
import { isFailure } from '../../../../../src/core/reasons/pods.ts';
import { FakeWorker } from '../../../../support/fake-worker.ts';
import { openHarness } from '../../../../support/harness.ts';
import { pod } from '../../../../support/pods.ts';
import { wordsOf } from '../../../../support/read-card.ts';

test.each([
  ['without', undefined],
  ['with', new FakeWorker()],
])('a full quota is named, and leads to a sync instead of an undo (%s the worker)', async (_, worker) => {
  const harness = openHarness({ worker });
  onTestFinished(() => harness.operations.close());
  harness.cluster.rollout = {
    state: 'late',
    ready: 0,
    wanted: 1,
    progress: { code: 'new-pods-not-ready' },
    creationRefusal: 'quota',
  };
  harness.cluster.pods = async () => [pod()];
  const card = await harness.ask('secret rotate media/jellyfin api-key');
  expect(card).toMatchObject({
    state: 'warning',
    title: 'Deployment media/jellyfin still uses the old api-key',
  });
  expect(wordsOf(card)).toContain('ResourceQuota is full');
  expect(card.actions?.map(({ label }) => label)).toEqual(['Sync']);
});

test.each([
  ['the old pod serves', 1, 'working', 'pods-refused'],
  ['no pod serves', 0, 'working', 'pods-not-created'],
  ['another workload has switched', 1, 'ready', 'pods-not-created'],
])('refused pods never count against the value, even if %s', (_, serving, state, code) => {
  const reason = notCreatedReason(
    { consumers: [{ state }] },
    { before: { health: 'healthy' } },
    { serving, refusal: 'quota' },
  );
  expect(reason.code).toBe(code);
  expect(isValueSuspect({ consumers: [{ state: 'failed', reason }] })).toBe(false);
});

test.each([
  ['staging:shop', 'ready', undefined, true],
  ['staging:shop', 'skipped', undefined, false],
  ['prod:shop', 'late', { code: 'still-rolling-out' }, true],
  ['prod:shop', 'working', { code: 'old-pod-running', isTerminating: true }, true],
])(
  'a server in %s that is %s (%j) makes a refused client in prod fail: %s',
  (namespace, state, reason, expected) => {
    const client = { namespace: 'prod:shop', state: 'working', before: { health: 'healthy' } };
    const [, prod] = splitByCluster({
      fleet: { clusters: ['staging', 'prod'] },
      view: {},
      state: {
        readers: [{ namespace: 'staging:shop' }, { namespace: 'prod:shop' }],
        consumers: [{ namespace, state, reason }, client],
        databaseUsers: [],
      },
    });
    const found = notCreatedReason(prod.context.state, client, { serving: 1, refusal: 'quota' });
    expect(isFailure(found)).toBe(expected);
  },
);
