/** Finds the ExternalSecrets whose Secrets some workloads use. */

import { inNamespaces } from '../../core/names/by-namespace.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { WorkloadName } from '../../core/ports/workloads.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { formatWorkload } from '../delivery/state.ts';

export function readersUsedBy(
  { secretSync, workloads }: Pick<PlanContext, 'secretSync' | 'workloads'>,
  consumers: readonly WorkloadName[],
): readonly SyncedSecret[] {
  if (consumers.length === 0) return [];
  const namespaces = consumers.map(({ namespace }) => namespace);
  const names = new Set(consumers.map(formatWorkload));
  const secrets = new Set(consumers.flatMap((each) => workloads.secretsNamedBy(each)));
  return inNamespaces(secretSync.externalSecrets(), namespaces).filter(
    ({ namespace, targetSecret }) =>
      secrets.has(targetSecret) &&
      workloads.workloadsUsing(namespace, targetSecret).some((each) => names.has(formatWorkload(each))),
  );
}
