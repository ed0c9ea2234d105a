/** Finds the workloads that are affected by a change to a Kubernetes Secret. */

import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { isWatchedByReloader, readsAnyKey, type Workload } from '../../../core/ports/workloads.ts';
import type { Consumer } from '../../../engine/permissions/visible-secrets.ts';
import type { PlanContext } from './context.ts';

/** The effect of a new value on the Secret that an ExternalSecret creates. */
export interface SecretChange {
  readonly reader: SyncedSecret;
  /** The Secret keys that change. Undefined if any of them may change. */
  readonly keys: readonly string[] | undefined;
}

export function affectedWorkloads(
  { secrets }: Pick<PlanContext, 'secrets'>,
  changes: readonly SecretChange[],
): readonly Consumer[] {
  return changes.flatMap(({ reader, keys }) =>
    secrets.consumersOf([reader]).flatMap(({ workload }) => {
      const affected = narrowToKeys(workload, keys);
      return affected === undefined ? [] : { workload: affected, reader };
    }),
  );
}

/** Returns the workload with only the uses that read these keys, or undefined if the change doesn't concern it. */
export function narrowToKeys(workload: Workload, keys: readonly string[] | undefined): Workload | undefined {
  if (keys?.length === 0) return undefined;
  if (workload.references === undefined) return workload;
  const references = workload.references.filter((each) => readsAnyKey(each, keys));
  if (references.length === 0)
    return isWatchedByReloader(workload) ? { ...workload, isUnaffected: true } : undefined;
  const uses = workload.uses.filter((use) => references.some((each) => each.use === use));
  return { ...workload, uses, references };
}
