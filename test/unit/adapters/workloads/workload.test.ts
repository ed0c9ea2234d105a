import { expect, test } from 'vitest';
import { readWorkload } from '../../../../src/adapters/workloads/workload.ts';

test('the last of many encryption keys is known too', () => {
  const env = Array.from({ length: 60 }, (_, at) => ({
    name: `TENANT_${at}_ENCRYPTION_KEY`,
    valueFrom: { secretKeyRef: { name: 'app', key: `tenant-${at}` } },
  }));
  const { encryptionKeys } = readWorkload('Deployment', {
    metadata: { namespace: 'app', name: 'app', uid: 'uid', resourceVersion: '1' },
    spec: { template: { spec: { containers: [{ env }] } } },
  });
  expect(encryptionKeys?.at(-1)).toMatchObject({ key: 'tenant-59' });
});
