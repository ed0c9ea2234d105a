/** The app whose password the README rotates, on the mocks. test/real/pods/tutorial rotates it in a real pod. */

import type { World } from '../../playground/world.ts';
import { until } from './until.ts';

const metadata = { namespace: 'cache', name: 'valkey' };
const labels = { 'app.kubernetes.io/name': 'valkey' };

const container = {
  name: 'valkey',
  image: 'docker.io/bitnami/valkey:9.1.0',
  env: [{ name: 'VALKEY_PASSWORD', valueFrom: { secretKeyRef: { name: 'valkey', key: 'valkey-password' } } }],
  readinessProbe: { tcpSocket: { port: 6379 } },
};

/** Resolves when its pod is ready. */
export async function deployReadmeApp({
  kubernetes,
  vault,
}: Pick<World, 'kubernetes' | 'vault'>): Promise<void> {
  vault.write('cache/valkey', { 'valkey-password': 'the-first-password' }, 'setup');
  kubernetes.put({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'cache' } });
  kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata,
    spec: {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      dataFrom: [{ extract: { key: 'cache/valkey' } }],
    },
  });
  kubernetes.put({
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata,
    spec: {
      replicas: 1,
      serviceName: 'valkey',
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [container] } },
    },
  });
  await until('Valkey is ready', () =>
    JSON.stringify(kubernetes.object('StatefulSet', 'cache', 'valkey')).includes('"readyReplicas":1'),
  );
}
