import { expect, test } from 'vitest';
import { findStuckReferences } from '../../../../src/changes/references/stuck.ts';
import { describeReason } from '../../../../src/core/reasons/reason.ts';
import { externalSecret, FakeCluster } from '../../../support/fake-cluster.ts';
import { container, pod } from '../../../support/pods.ts';

const reader = externalSecret('apps/web', ['apps/web#token']);
const secret = reader.targetSecret;
const [oldKey, oldSecret] = [{ secret, key: 'OLD' }, { secret: 'webb' }];

/** Each of `lacked` is what one pod waits for. Without it, the pod may be waiting to mount the Secret. */
function reasonsOf(kind: string | undefined, lacked: readonly (object | undefined)[]) {
  const cluster = new FakeCluster();
  cluster.add(reader);
  const references = [{ secret, readAt: 'always' }];
  const pods = lacked.map((lacks) =>
    pod({
      name: 'web-0',
      containers: [container({ runningSince: undefined, lacks, references: lacks ? [] : references })],
    }),
  );
  const workload = { kind, namespace: 'apps', requires: [{ secret, keys: ['NEW'] }] };
  return findStuckReferences({ secretSync: cluster, workloads: cluster }, workload, pods, () => [
    'token',
  ]).map(({ reason }) => reason);
}

test.each([
  ['StatefulSet', oldKey, /require “OLD” from Secret web, but its pod web-0 .* delete it,/],
  ['CronJob', oldKey, /delete its Job/],
  ['Deployment', oldSecret, /require Secret webb, .* why the rollout hasn’t replaced it/],
])('a corrected %s whose pod still waits for %o gets a step for that pod', (kind, lacks, step) => {
  expect(reasonsOf(kind, [lacks]).map(describeReason)).toEqual([expect.stringMatching(step)]);
});

test.each([
  ['another pod lacks a required key', 'Deployment', [oldKey, { secret, key: 'NEW' }], 'key-not-delivered'],
  ['another pod may be waiting for a mount', 'Deployment', [oldKey, undefined], 'key-not-delivered'],
  ['the required Secret is missing', 'Deployment', [{ secret }], 'secret-awaited'],
  ['the pod has no known template', undefined, [oldKey], 'key-not-delivered'],
])('the reference is to blame if %s', (_what, kind, lacked, code) => {
  expect(reasonsOf(kind, lacked).map(({ code }) => code)).toEqual([code]);
});
