/** Predicts which workloads restart once a pull request has changed their Secrets. */

import { inNamespaces } from '../../core/names/by-namespace.ts';
import type { PlanStep } from '../../core/plan.ts';
import type { SecretSync, SyncedSecret } from '../../core/ports/secret-sync.ts';
import { isReconciled, isWatchedByReloader, type Workload } from '../../core/ports/workloads.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { MergedSecret } from '../../engine/gate.ts';
import type { PlanViewer } from '../../engine/operation.ts';
import { narrowToKeys } from './plan/affected-workloads.ts';
import { keepsPreviousValue } from './plan/restart-decision.ts';
import { objectNamer, vaultServerNote } from './plan-steps.ts';
import { formatWorkload } from './state.ts';

type Ports = Pick<PlanViewer, 'workloads'>;

/** The ExternalSecrets that make these Secrets, and so sync. */
export function readersOfMerged(
  secretSync: Pick<SecretSync, 'externalSecrets'>,
  secrets: readonly MergedSecret[],
): readonly SyncedSecret[] {
  return secrets.flatMap(({ namespace, name }) =>
    inNamespaces(secretSync.externalSecrets(), [namespace]).filter(
      ({ targetSecret }) => targetSecret === name,
    ),
  );
}

export function restartsAfterMerge(ports: Ports, secrets: readonly MergedSecret[]): readonly Workload[] {
  const restarted = secrets.flatMap((secret) =>
    usersOf(ports, secret).filter(
      (each) =>
        !isReconciled(each.kind) &&
        (isWatchedByReloader(each) ||
          (secret.isDelivered === true && each.restartedBy.who === 'bot' && keepsPreviousValue(each))),
    ),
  );
  return uniqueBy(restarted, formatWorkload);
}

export function stepsAfterMerge(
  target: string,
  secrets: readonly MergedSecret[],
  viewer: PlanViewer,
): readonly PlanStep[] {
  const objectOf = objectNamer({ target }, viewer);
  const restarted = restartsAfterMerge(viewer, secrets);
  // Any restart gives Vault's pods the replaced value.
  const reading = secrets.filter(({ keys }) => keys !== undefined).flatMap((each) => usersOf(viewer, each));
  return [
    ...restarted.map(
      (each): PlanStep => ({
        action: 'restart',
        ...objectOf(each),
        restartedBy: isWatchedByReloader(each) ? 'reloader' : 'bot',
        message: 'once its Secret has changed',
      }),
    ),
    ...uniqueBy([...restarted, ...reading], formatWorkload)
      .filter(({ isVaultServer }) => isVaultServer)
      .map((each) => vaultServerNote(objectOf(each))),
  ];
}

function usersOf({ workloads }: Ports, { namespace, name, keys }: MergedSecret): readonly Workload[] {
  return workloads.workloadsUsing(namespace, name).flatMap((each) => narrowToKeys(each, keys) ?? []);
}
