/** The actions that a user has in the Argo CD UI. */

import type { KubeObject } from '../api/kube-object.ts';
import type { KubernetesStandIn } from '../stand-in.ts';
import { refreshAnnotation } from './application.ts';
import { setRefreshAnnotation } from './application-sets.ts';

type Cluster = Pick<KubernetesStandIn, 'put'>;

/** Starts a manual sync of an Application. Does nothing if a sync is already running. */
export function syncByHand(cluster: Cluster, application: KubeObject, { prune = false } = {}): void {
  cluster.put({ operation: { initiatedBy: { username: 'admin' }, sync: { prune } }, ...application });
}

/** Makes Argo CD read Git again for an Application or an ApplicationSet. */
export function refreshByHand(cluster: Cluster, object: KubeObject): void {
  const [key, value] =
    object.kind === 'Application' ? [refreshAnnotation, 'normal'] : [setRefreshAnnotation, 'true'];
  const annotations = { ...object.metadata.annotations, [key]: value };
  cluster.put({ ...object, metadata: { ...object.metadata, annotations } });
}
