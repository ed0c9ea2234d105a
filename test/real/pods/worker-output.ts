/** Collects everything that the worker leaves in the cluster, so that a test can search it for values. */

import type { PodCluster } from '../servers/pods/pod-cluster.ts';
import { containersOf, listPods } from './pod.ts';

export const workerNamespace = 'chatelaine-worker';

/** Returns the worker's Jobs, pods and Events, and the logs of its pods for one Vault path. */
export async function readWorkerOutput(cluster: PodCluster, path: string): Promise<string> {
  const pods = await listPods(cluster, workerNamespace);
  const own = pods.filter(({ metadata }) => JSON.stringify(metadata).includes(path));
  const core = `/api/v1/namespaces/${workerNamespace}`;
  const lists = [`/apis/batch/v1/namespaces/${workerNamespace}/jobs`, `${core}/events`].map((url) =>
    cluster.adminApi.need('GET', url),
  );
  // The CronJob may remove an old pod in the meantime.
  const logs = own.flatMap((pod) =>
    containersOf(pod).map(async ({ name }) => {
      const url = `${core}/pods/${pod.metadata.name}/log?container=${name}`;
      const { status, body } = await cluster.adminApi.call('GET', url);
      if (status !== 200 && status !== 404) throw new Error(`GET ${url}: ${status}`);
      return body;
    }),
  );
  return JSON.stringify([pods, await Promise.all([...lists, ...logs])]);
}
