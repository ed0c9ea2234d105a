/** Harmless changes with which the admission policy is tested on workloads. */

import type { WorkloadKind } from '../../core/ports/workloads.ts';
import { maxProbes, type Probe } from '../clients/kubernetes/probes.ts';
import { WorkloadIndex } from './workload-index.ts';

/**
 * Each probe changes the grace period in the pod spec, because the pod spec is where an attacker would add a Secret. A
 * Rollout may have no pod spec, so its probe changes another field.
 */
export function workloadProbes(index: WorkloadIndex, kind: WorkloadKind): readonly Probe[] {
  const template = { spec: { terminationGracePeriodSeconds: 3_607 } };
  const body = { spec: kind === 'Rollout' ? { progressDeadlineSeconds: 3_607 } : { template } };
  return index
    .sample(kind, maxProbes)
    .map(({ namespace, name }) => ({ where: { kind, namespace, name }, body }));
}
