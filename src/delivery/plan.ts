/** Plans a delivery: which ExternalSecrets to sync for a changed value. */

import type { Namespace, VaultPath } from '../core/names.ts';
import { PropertyName } from '../core/names.ts';
import { shortDuration } from '../core/time.ts';
import type { PolicyStatus } from '../ports/admission.ts';
import type { SyncedSecret, UpdateBlocker } from '../ports/secret-sync.ts';
import { fetchPolicyStatuses, policyProblem } from './admission.ts';
import type { PlanContext } from './context.ts';
import type { DatabaseSide } from './databases.ts';
import { planDatabaseUsers } from './databases.ts';
import { isAffected, mayConsume, reasonForNoUpdates } from './recipients.ts';
import { mayRestart } from './restart.ts';
import type { RestartMode } from './restart-decision.ts';
import { planConsumers } from './restart-decision.ts';
import type { ConsumerProgress, DatabaseUserProgress, ReaderProgress } from './state.ts';

export interface DeliveryRequest {
  readonly path: VaultPath;
  readonly properties: readonly PropertyName[];
  readonly mode: RestartMode;
  readonly databases: DatabaseSide;
}

export interface DeliveryPlan {
  readonly readers: ReaderProgress[];
  readonly databaseUsers: DatabaseUserProgress[];
  readonly consumers: ConsumerProgress[];
  readonly syncMs: number;
  readonly rolloutMs: number;
}

/** Finds all ExternalSecrets and workloads that these properties reach, and decides what to do with each. */
export async function planDelivery(context: PlanContext, request: DeliveryRequest): Promise<DeliveryPlan> {
  const { secretSync, secrets, actor, settings } = context;
  const readers = secretSync
    .readersOf(request.path)
    .filter((each) => isAffected(each, request.path, request.properties));
  const consumers = secrets
    .consumersOf(readers)
    .filter((each) => mayConsume(each, request.path, request.properties));
  const policyStatusOf = await fetchPolicyStatuses(context, consumers);
  return {
    readers: readers.map((reader) => {
      const updateBlocker = reasonForNoUpdates(reader, request.path, request.properties);
      const problem =
        updateBlocker === undefined
          ? syncProblem(reader, policyStatusOf('ExternalSecret'))
          : describeFinal(updateBlocker);
      return planReader(reader, problem);
    }),
    databaseUsers: planDatabaseUsers(request.databases, request.mode === 'all'),
    consumers: planConsumers(consumers, {
      mode: request.mode,
      allowed: (namespace) => mayRestart(context.permissions, actor, namespace),
      policyStatusOf,
    }),
    syncMs: settings.syncSeconds * 1000,
    rolloutMs: settings.rolloutSeconds * 1000,
  };
}

/** For people. */
export function describeFinal({ why, fix }: UpdateBlocker): string {
  return `${why}; to change that, ${fix} in Git`;
}

/** Readers in namespaces where the actor has no right are listed too, as skipped. */
export function planReaders(
  readers: readonly SyncedSecret[],
  policyStatus: PolicyStatus,
  allowed: (namespace: Namespace) => boolean,
): ReaderProgress[] {
  return readers.map((reader) =>
    planReader(
      reader,
      allowed(reader.namespace)
        ? syncProblem(reader, policyStatus)
        : notAsked(reader, `you have no right in ${reader.namespace}`),
    ),
  );
}

function planReader({ namespace, name }: SyncedSecret, problem: string | undefined): ReaderProgress {
  return problem === undefined
    ? { namespace, name, state: 'waiting' }
    : { namespace, name, state: 'skipped', why: problem };
}

function syncProblem(reader: SyncedSecret, policyStatus: PolicyStatus): string | undefined {
  const problem = policyProblem(policyStatus);
  return reader.unsyncable ?? (problem === undefined ? undefined : notAsked(reader, problem));
}

function notAsked({ unsyncable, refreshInterval }: SyncedSecret, why: string): string {
  const refresh =
    unsyncable === undefined
      ? `; External Secrets takes it by itself within ${shortDuration(refreshInterval)}`
      : '';
  return `not asked to sync: ${why}${refresh}`;
}
