/** Lists the workloads that keep a sync from succeeding although it didn't restart them. */

import type { WorkloadName } from '../../../core/ports/workloads.ts';
import { unhealthyState } from '../../delivery/observe-pods.ts';
import { formatWorkload } from '../../delivery/state.ts';
import type { Holder, Inventory } from '../../verdict/inventory.ts';
import { type SyncState, unknownWorkloadsOf } from './state.ts';

/** The workloads that needed no restart, but aren't known to work. */
export function unhealthyWorkloads({ kept = [] }: SyncState): Inventory {
  return kept.flatMap((each) =>
    each.reason === undefined ? [] : { ...holderOf(each), ...unhealthyState(each.reason) },
  );
}

/** The workloads that weren't restarted, and that keep the sync from succeeding. */
export function unverifiedWorkloads(state: SyncState): Inventory {
  const unhealthy = unhealthyWorkloads(state);
  const unknown = unknownWorkloadsOf(state)
    .map(holderOf)
    .filter(({ name }) => !unhealthy.some((each) => each.name === name));
  return [...unhealthy, ...unknown];
}

function holderOf(each: WorkloadName): Holder {
  return { type: 'workload', name: formatWorkload(each), namespace: each.namespace, state: 'unverifiable' };
}
