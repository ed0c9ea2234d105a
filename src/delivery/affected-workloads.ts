/** Finds the workloads and other holders that a changed Kubernetes Secret reaches. */

import type { Consumer } from '../permissions/visible-secrets.ts';
import type { SyncedSecret } from '../ports/secret-sync.ts';
import type { PlanContext } from './plan-context.ts';
import type { OtherHolder } from './state.ts';

/** The effect of a new value on the Secret that an ExternalSecret creates. */
export interface SecretChange {
  readonly reader: SyncedSecret;
  /** The Secret keys that change. Undefined if any of them may change. */
  readonly keys: readonly string[] | undefined;
}

export interface AffectedWorkloads {
  readonly consumers: readonly Consumer[];
  readonly others: readonly OtherHolder[];
}

export function affectedWorkloads(
  { secrets }: Pick<PlanContext, 'secrets'>,
  changes: readonly SecretChange[],
): AffectedWorkloads {
  const consumers = changes.flatMap(({ reader, keys }) =>
    secrets
      .consumersOf([reader])
      .filter(
        ({ workload }) => keys === undefined || (workload.keys?.some((key) => keys.includes(key)) ?? true),
      ),
  );
  return { consumers, others: [] };
}
