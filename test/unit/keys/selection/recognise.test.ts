import { expect, test } from 'vitest';
import { readWorkload } from '../../../../src/adapters/workloads/workload.ts';
import { WorkloadIndex } from '../../../../src/adapters/workloads/workload-index.ts';
import { KeyName, VaultPath } from '../../../../src/core/names/names.ts';
import { findDataKeys } from '../../../../src/keys/answer/data-keys.ts';
import { clusterPorts, externalSecret, FakeCluster } from '../../../support/fake-cluster.ts';

const metadata = { namespace: 'flows', name: 'app', uid: 'uid', resourceVersion: '9', generation: 1 };

const env = [{ name: 'N8N_ENCRYPTION_KEY', valueFrom: { secretKeyRef: { name: 'app', key: 'one' } } }];

const valuesFrom = [{ kind: 'Secret', name: 'app', valuesKey: 'one', targetPath: 'config.credentialSecret' }];

test.each([
  ['Deployment', { template: { spec: { containers: [{ env }] } } }],
  ['HelmRelease', { interval: '1h', valuesFrom }],
] as const)('a key is suspected because of the name that a %s gives it', (kind, spec) => {
  const reader = externalSecret('flows/app', ['flows/app']);
  const index = new WorkloadIndex({ annotationsOf: () => ({}), watchedByFlux: () => false });
  index.put(readWorkload(kind, { metadata, spec }));
  const cluster = new FakeCluster();
  cluster.add(reader);
  cluster.run(...index.using(reader.namespace, reader.targetSecret));
  const keys = KeyName.array().parse(['one', 'other']);
  const secret = { path: VaultPath.parse('flows/app'), metadata: { custom: {} } };
  expect(findDataKeys(clusterPorts(cluster), secret, keys).suspected).toEqual(['one']);
});

test.each([
  ['PRIVATE_KEY', 'external', false],
  ['PRIVATE_KEY', 'shared', true],
  ['RESTIC_PASSWORD', 'external', true],
  ['AGE_KEY', 'external', true],
])('%s that is recorded as %s may protect data: %s', (key, location, isSuspected) => {
  const cluster = new FakeCluster();
  cluster.add(externalSecret('flows/app', [`flows/app#${key}`, 'flows/app#APP_ID']));
  const secret = {
    path: 'flows/app',
    metadata: { custom: { 'chatelaine-locations': `${key}=${location}` } },
  };
  expect(findDataKeys(clusterPorts(cluster), secret, [key]).suspected.includes(key)).toBe(isSuspected);
});
