/** Finds the ExternalSecrets whose Secrets some workloads use. */

import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { WorkloadName } from '../../core/ports/workloads.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { formatWorkload } from '../delivery/state.ts';

export function readersUsedBy(
  { secretSync, workloads }: Pick<PlanContext, 'secretSync' | 'workloads'>,
  consumers: readonly WorkloadName[],
): readonly SyncedSecret[] {
  if (consumers.length === 0) return [];
  const namespaces = new Set(consumers.map(({ namespace }) => namespace));
  const names = new Set(consumers.map(formatWorkload));
  const secrets = new Set(consumers.flatMap((each) => workloads.secretsNamedBy(each)));
  return secretSync
    .externalSecrets()
    .filter(
      ({ namespace, targetSecret }) =>
        secrets.has(targetSecret) &&
        namespaces.has(namespace) &&
        workloads.workloadsUsing(namespace, targetSecret).some((each) => names.has(formatWorkload(each))),
    );
}
