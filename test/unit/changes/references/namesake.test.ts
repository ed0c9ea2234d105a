import { expect, test } from 'vitest';
import { findUnusedNamesake } from '../../../../src/changes/references/stuck.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { container, pod } from '../../../support/pods.ts';

const reader = { ...externalSecret('apps/web', ['apps/web#token']), targetSecret: 'web-secret' };

test.each([
  ['web', 'CronJob', [], reader],
  ['web-credentials', 'CronJob', [], reader],
  ['web', 'Deployment', [], undefined],
  ['wet', 'CronJob', [], undefined],
  ['web-mail', 'CronJob', [{ secret: 'web-secret' }], undefined],
])('the namesake of Secret %s, if a %s uses it and the pod takes %j', (secret, kind, references, meant) => {
  const ports = {
    secretSync: { externalSecrets: () => [reader] },
    workloads: { workloadsUsing: () => [{ kind }] },
  };
  const pods = [pod({ containers: [container({ references })] })];
  expect(findUnusedNamesake(ports, { namespace: 'apps', pods }, secret)).toBe(meant);
});
