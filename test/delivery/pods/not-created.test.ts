import { expect, onTestFinished, test } from 'vitest';
import { notCreatedReason } from '../../../src/delivery/pods/not-created.ts';
import { splitByCluster } from '../../../src/delivery/rollout-order.ts';
import { isBrokenByChange } from '../../../src/rollback/conditions.ts';
import { FakeWorker } from '../../support/fake-worker.ts';
import { openHarness } from '../../support/harness.ts';
import { pod } from '../../support/pods.ts';
import { wordsOf } from '../../support/read-card.ts';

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
  ['the old pod serves', [pod()], 1, 'working', false],
  ['no pod is left', [], 0, 'working', false],
  ['the old pod is locked out', [pod()], 0, 'working', true],
  ['another workload has switched', [pod()], 1, 'ready', true],
])('whether refused pods justify an undo if %s', (_, pods, serving, state, expected) => {
  const reason = notCreatedReason(
    { consumers: [{ state }] },
    { before: { health: 'healthy' } },
    { pods, serving, refusal: 'quota' },
  );
  expect(isBrokenByChange({ state: 'failed', reason })).toBe(expected);
});

test.each([
  ['staging:shop', 'ready', undefined, true],
  ['staging:shop', 'skipped', undefined, false],
  ['prod:shop', 'late', { code: 'still-rolling-out' }, true],
  ['prod:shop', 'working', { code: 'old-pod-running', isTerminating: true }, true],
])('a server in %s that is %s (%j) justifies an undo in prod: %s', (namespace, state, reason, expected) => {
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
  const found = notCreatedReason(prod.context.state, client, { pods: [pod()], serving: 1, refusal: 'quota' });
  expect(isBrokenByChange({ state: 'failed', reason: found })).toBe(expected);
});
