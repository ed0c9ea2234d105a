/**
 * Searches again for objects that may have a leaked value, because the cluster may have changed during the rotation.
 */

import type { VaultPath } from '../../core/names/names.ts';
import type { VaultWrite } from '../../core/ports/secret-sync.ts';
import { isReconciled, type Workload } from '../../core/ports/workloads.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { Consumer } from '../../engine/permissions/visible-secrets.ts';
import { otherHolder } from '../delivery/inventory.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { previewDelivery } from '../delivery/plan/plan.ts';
import { allConsumers } from '../delivery/plan/recipients.ts';
import {
  type DeliveryState,
  formatWorkload,
  type OtherHolder,
  unverifiableWorkload,
} from '../delivery/state.ts';
import { recipientsOfKeys } from '../holders/recipients.ts';

/**
 * Finds the workloads that may still have the leaked value: those that started using the Secret during the rotation,
 * those that get it through Flux, and those that mount it as a file and weren't restarted. An ordinary rotation trusts an app to reload a mounted
 * file. After a leak that isn't enough, because the app may have read the file only at startup. `write` is absent for
 * a database password that Vault generates.
 */
export async function findUnrestartedWorkloads(
  context: PlanContext,
  delivery: DeliveryState,
  write: VaultWrite | undefined,
): Promise<readonly OtherHolder[]> {
  const { consumers, others = [] } = delivery;
  const planned = new Map(consumers.map((each) => [formatWorkload(each), each]));
  // A workload with its own value for a variable may still mount the leaked one.
  const listed = new Set(
    others.filter(({ reason }) => reason?.code !== 'own-value').map((each) => otherHolder(each).name),
  );
  const holders = (await currentConsumers(context, delivery, write))
    .map(({ workload }) => workload)
    .filter((workload) => mayHoldValue(workload) && !listed.has(formatWorkload(workload)))
    .flatMap((workload): readonly OtherHolder[] => {
      const progress = planned.get(formatWorkload(workload));
      if (progress === undefined)
        return [unverifiableWorkload(workload, { code: 'appeared-during-rotation' })];
      if (isReconciled(workload.kind))
        return progress.state === 'ready'
          ? [unverifiableWorkload(workload, { code: 'passes-on-leaked-value' })]
          : [];
      const isTrusted = progress.by === 'nobody' && progress.outdated !== true;
      return isTrusted && workload.uses.includes('volume')
        ? [unverifiableWorkload(workload, { code: 'mounts-leaked-value' })]
        : [];
    });
  return uniqueBy(holders, (each) => otherHolder(each).name);
}

async function currentConsumers(
  context: PlanContext,
  { readers }: DeliveryState,
  write: VaultWrite | undefined,
): Promise<readonly Consumer[]> {
  if (write === undefined)
    return context.secrets.consumersOf(
      readers.flatMap((each) => context.secretSync.externalSecret(each) ?? []),
    );
  return allConsumers(await recipientsOfKeys(context, write));
}

function mayHoldValue({ kind, replicas, isUnaffected }: Workload): boolean {
  return kind !== 'CronJob' && (replicas > 0 || isReconciled(kind)) && isUnaffected !== true;
}

/**
 * Finds the objects that have any key of the path, rotated or not, apart from the path's ExternalSecrets and their
 * workloads.
 */
export async function findOtherHoldersOfPath(
  context: PlanContext,
  path: VaultPath,
): Promise<readonly OtherHolder[]> {
  const recipients = await recipientsOfKeys(context, { path, keys: undefined });
  const { others = [] } = await previewDelivery(context, recipients, { mode: 'all' });
  return others;
}
