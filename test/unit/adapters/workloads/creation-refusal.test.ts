import { expect, test } from 'vitest';
import { creationRefusalOf } from '../../../../src/adapters/workloads/creation-refusal.ts';

const failure = { type: 'ReplicaFailure', status: 'True', reason: 'FailedCreate' };

test.each([
  ['exceeded quota: team, requested: pods=1, used: pods=1, limited: pods=1', 'quota'],
  ['failed quota: team: must specify limits.cpu for: app', 'quota-resources'],
  ['maximum cpu usage per Container is 800m, but limit is 1500m', 'limit-range'],
  ['violates PodSecurity "restricted:latest": runAsNonRoot != true', 'pod-security'],
  ['admission webhook "policy" denied the request: exceeded quota: TOKEN=CANARY', 'admission'],
  ['Internal error occurred: failed calling webhook "policy"', 'webhook-down'],
  ['error looking up service account shop/web', 'service-account'],
  ['TOKEN=CANARY', 'other'],
])('%s', (message, refusal) => {
  expect(creationRefusalOf([{ ...failure, message }])).toBe(refusal);
});

test('a refused ReplicaSet counts, but a pod that can’t be deleted doesn’t', () => {
  const message = 'exceeded quota: team';
  expect(
    creationRefusalOf([{ type: 'Progressing', status: 'False', reason: 'ReplicaSetCreateError', message }]),
  ).toBe('quota');
  expect(creationRefusalOf([{ ...failure, reason: 'FailedDelete', message }])).toBeUndefined();
});
