/** What a sync or a restart needs in order to reach the cluster. */

import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import type { Clock } from '../core/call.ts';
import type { PolicyGuard } from './admission/guard.ts';
import type { ClusterCache } from './cluster-cache.ts';

export interface DeliveryContext {
  readonly api: KubernetesApi;
  readonly cache: ClusterCache;
  readonly guard: PolicyGuard;
  readonly clock: Clock;
  /** How long External Secrets may retry before a failure that isn't transient is reported. */
  readonly failureGraceMs: number;
  /** How often the API server is polled while the watch is silent. */
  readonly fallbackPollMs: number;
}
