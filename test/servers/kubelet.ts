/** Simulates the kubelets of a test cluster. */

import type { Answer, Api } from './api.ts';

/**
 * Marks every pod in the given namespaces as running and ready as soon as it appears. The test cluster has no nodes,
 * so rollouts would otherwise never finish. Returns a function that stops the simulation.
 */
export function startKubelet(admin: Api, namespaces: readonly string[]): () => Promise<void> {
  return admin.watch('/api/v1/pods', async (pod) => {
    const { namespace, name } = pod.metadata;
    if (namespaces.includes(namespace) && !isReady(pod))
      await becomeReady(admin, `/api/v1/namespaces/${namespace}/pods/${name}`, pod);
  });
}

function isReady(pod: Answer['body']): boolean {
  const conditions: { type: string; status: string }[] = pod.status?.conditions ?? [];
  return conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
}

async function becomeReady(admin: Api, path: string, pod: Answer['body']): Promise<void> {
  const since = new Date().toISOString();
  const names: string[] = pod.spec.containers.map((each: { name: string }) => each.name);
  await admin.patch('strategic', `${path}/status`, {
    status: {
      phase: 'Running',
      startTime: since,
      conditions: ['PodScheduled', 'Initialized', 'ContainersReady', 'Ready'].map((type) => ({
        type,
        status: 'True',
        lastTransitionTime: since,
      })),
      containerStatuses: names.map((name) => ({
        name,
        ready: true,
        restartCount: 0,
        image: 'none',
        imageID: 'none',
        state: { running: { startedAt: since } },
      })),
    },
  });
}
