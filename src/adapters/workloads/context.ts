/** The dependencies for restarting a workload and following its rollout. */

import type { Clock } from '../../core/clock.ts';
import type { AdmissionCheck } from '../../core/ports/admission.ts';
import type { AnnotatedKind } from '../../core/ports/cluster.ts';
import type { WorkloadKind } from '../../core/ports/workloads.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { Changes } from '../clients/kubernetes/changes.ts';
import { WorkloadIndex } from './workload-index.ts';

export interface RolloutContext {
  readonly api: KubernetesApi;
  readonly index: WorkloadIndex;
  readonly changes: Changes;
  readonly admission: AdmissionCheck<Extract<AnnotatedKind, WorkloadKind>>;
  readonly clock: Clock;
  /** How often the API server is polled while the watch is silent. */
  readonly fallbackPollMs: number;
}
