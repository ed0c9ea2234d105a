/** Simulates the kubelets of a test cluster. */

import { containersOf, isPodReady, podStatus } from '../../../playground/kubernetes/pods/pod-status.ts';
import type { Answer, Api } from './api.ts';

/**
 * Reports every pod in the given namespaces as healthy as soon as it appears, and removes it as soon as it is
 * terminating. The test cluster has no nodes, so rollouts would otherwise never finish. Returns a function that stops
 * the simulation.
 */
export function startKubelet(admin: Api, namespaces: readonly string[]): () => Promise<void> {
  return admin.watch('/api/v1/pods', async (pod) => {
    const { namespace, name, uid, deletionTimestamp } = pod.metadata;
    if (!namespaces.includes(namespace)) return;
    const path = `/api/v1/namespaces/${namespace}/pods/${name}`;
    if (deletionTimestamp !== undefined)
      await admin.call('DELETE', path, { gracePeriodSeconds: 0, preconditions: { uid } });
    else if (!isPodReady(pod))
      await admin.patch('strategic', `${path}/status`, { status: healthyStatus(pod) });
  });
}

function healthyStatus(pod: Answer['body']): object {
  const now = new Date().toISOString();
  const containers = containersOf(pod.spec);
  for (const container of containers) container.startHealthy(now, 0, container.secrets);
  return podStatus(containers, now);
}
