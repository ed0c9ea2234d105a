/** Plans a delivery: decides what happens to each ExternalSecret, database user and workload. */

import { withSharedReads } from '../../../core/async/shared-reads.ts';
import { isOutsideRequest } from '../../../core/names/locate.ts';
import { formatObjectName, type QualifiedNamespace } from '../../../core/names/names.ts';
import type { PolicyStatus } from '../../../core/ports/admission.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import type { WorkloadName } from '../../../core/ports/workloads.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import type { SkipCause } from '../../../core/reasons/skips.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { type Orphan, readOrphans } from '../../orphans/read.ts';
import { findOtherHolders, isMountOnly, uniqueHolders } from '../other-holders.ts';
import { withTurnNotes } from '../pods/turns.ts';
import {
  type DeliveryState,
  formatWorkload,
  type OtherHolder,
  type ReaderProgress,
  unverifiableWorkload,
} from '../state.ts';
import { findUnusedSecrets } from '../unused-secrets.ts';
import { fetchPolicyStatuses, policyProblem } from './admission-policy.ts';
import type { PlanContext } from './context.ts';
import { planDatabaseUsers } from './database-usage.ts';
import { holdRestarts } from './holds.ts';
import { unloadedHolder } from './loading-clusters.ts';
import type { Recipients } from './recipients.ts';
import { maxRefreshDelayMs } from './refresh-delay.ts';
import { confirmRegeneration, type RegenerationRequest } from './regeneration.ts';
import { mayRestart, planConsumers, type RestartRules, type SecretConsumer } from './restart-decision.ts';

export interface DeliveryRules extends RestartRules {
  /**
   * Whether ExternalSecrets in this namespace may be synced. If not, they are listed as skipped. By default, all may
   * be synced.
   */
  readonly maySync?: (namespace: QualifiedNamespace) => boolean;
  /**
   * Whether a database or an API checks the value. If so, all clusters get it at once, because the apps in a cluster
   * that had to wait would be locked out.
   */
  readonly isPassword?: boolean;
  /** Whether Vault or the worker changes the password in the database before the workloads restart. */
  readonly locksOutOldPods?: boolean | undefined;
  /** Whether the server has issued or accepted the value before the workloads restart. */
  readonly isAccepted?: boolean;
}

type AnyRecipients = Omit<Recipients, 'consumers'> & { readonly consumers: readonly SecretConsumer[] };

export interface DeliveryRequest extends DeliveryRules, RegenerationRequest {}

/** Returns the delivery fields of a new operation's state. Changes nothing. Throws would-regenerate. */
export async function planDelivery(
  context: PlanContext,
  recipients: Recipients,
  request: DeliveryRequest,
): Promise<DeliveryState> {
  const plan = await previewDelivery(context, recipients, request);
  return { ...plan, readers: confirmRegeneration(context, plan.readers, request) };
}

/**
 * Returns what a delivery would do, for inspection only. Never run this plan: unlike `planDelivery`, this function
 * doesn't check that the user agreed to lose the values that a sync would regenerate.
 */
export function previewDelivery(
  context: PlanContext,
  recipients: AnyRecipients,
  rules: DeliveryRules,
): Promise<DeliveryState> {
  return withSharedReads(context, (sharing) => buildPlan(sharing, recipients, rules));
}

async function buildPlan(
  context: PlanContext,
  recipients: AnyRecipients,
  rules: DeliveryRules,
): Promise<DeliveryState> {
  const { mode, isPassword, locksOutOldPods, isAccepted, maySync = () => true } = rules;
  const { permissions, actor } = context;
  const { databases, updateBlockerOf, doubtAbout, unloaded = [] } = recipients;
  const readers = readersToSync(recipients, rules);
  const { consumers, others } = settlePossibleConsumers(recipients, rules);
  const [policyStatusOf, unverifiable, unused, { orphans }] = await Promise.all([
    fetchPolicyStatuses(context, readers, consumers),
    recipients.holders ?? findOtherHolders(context, { ...recipients.locations, includesReloadedJobs: true }),
    findUnusedSecrets(context, readers, recipients.locations.secrets),
    readOrphans(context, context.call),
  ]);
  const reasonToSkip = (reader: SyncedSecret): Reason | undefined => {
    if (!maySync(reader.namespace))
      return skippedSync(reader, { code: 'not-permitted', namespace: reader.namespace });
    const blocker = updateBlockerOf?.(reader);
    if (blocker !== undefined) return { code: 'update-blocked', blocker };
    return syncProblem(reader, policyStatusOf('ExternalSecret', reader.namespace));
  };
  const allOthers = uniqueHolders([
    ...unused,
    ...others,
    ...(databases?.unchecked ?? []),
    ...unloaded.map(unloadedHolder),
    ...unverifiable.map((each) => withRereadsAnswer(each, rules)),
  ]);
  const databaseUsers = databases === undefined ? [] : planDatabaseUsers(databases, mode === 'all');
  const planned = planConsumers(consumers, {
    ...rules,
    allowed: (namespace) => mayRestart(permissions, actor, namespace),
    policyStatusOf,
  });
  const syncs = readers.map(
    (reader): ReaderProgress =>
      recipients.hasRefreshed?.(reader) === true
        ? { namespace: reader.namespace, name: reader.name, state: 'live' }
        : holdBackUnnamed(context, planReader(reader, reasonToSkip(reader), doubtAbout?.(reader))),
  );
  const held = holdRestarts(context, { readers: syncs, consumers: planned }, (consumer) =>
    missingSecretOf(orphans, consumer),
  );
  return {
    readers: held.readers,
    databaseUsers,
    consumers: await withTurnNotes(
      context,
      held.consumers,
      locksOutOldPods === true || databaseUsers.length > 0,
    ),
    ...(allOthers.length > 0 && { others: [...allOthers] }),
    ...planClusters(context, isPassword === true),
    ...(locksOutOldPods && { locksOutOldPods }),
    ...timeLimitsOf(context, isAccepted),
  };
}

/** Even `--restart` and an undo leave such a workload running, because its new pods couldn't start. */
function missingSecretOf(orphans: readonly Orphan[], consumer: WorkloadName): SkipCause | undefined {
  const found = orphans.find(
    ({ secret, workload }) => !secret.isKept && formatWorkload(workload) === formatWorkload(consumer),
  );
  return found && { code: 'secret-orphaned', secret: found.secret.name };
}

function withRereadsAnswer(holder: OtherHolder, { rereads, mode, isOtherLogin }: DeliveryRules): OtherHolder {
  const trustsFiles = rereads === true && mode !== 'all' && !isOtherLogin;
  return trustsFiles && isMountOnly(holder) ? { ...holder, state: 'unaffected' } : holder;
}

function readersToSync(
  { readers, locations }: AnyRecipients,
  { waiting }: DeliveryRules,
): readonly SyncedSecret[] {
  return uniqueBy([...readers, ...(waiting?.readersFor(locations.paths ?? []) ?? [])], formatObjectName);
}

function timeLimitsOf(
  { settings, actor, isScheduled }: PlanContext,
  isAccepted: boolean | undefined,
): Pick<DeliveryState, 'syncMs' | 'rolloutMs' | 'endsOutagesEarly' | 'settleMs' | 'watchMs'> {
  // A script's exit code mustn't depend on how quickly an app happened to start last time.
  const isScript = actor.surface !== 'slack' && isScheduled !== true;
  return {
    syncMs: settings.syncSeconds * 1000,
    rolloutMs: settings.rolloutSeconds * 1000,
    ...(settings.endsOutagesEarly && !isScript && !isAccepted && { endsOutagesEarly: true }),
    settleMs: settings.settleSeconds * 1000,
    watchMs: settings.watchSeconds * 1000,
  };
}

/** Returns the plan's fields for several clusters, if the configuration lists any. */
function planClusters(
  { cluster }: PlanContext,
  isPassword: boolean,
): Pick<DeliveryState, 'clusters' | 'ignoresRolloutOrder'> {
  const { clusters } = cluster.health();
  return clusters === undefined
    ? {}
    : { clusters: [...clusters], ...(isPassword && { ignoresRolloutOrder: true }) };
}

/**
 * Decides what to do with workloads whose Secret keys may or may not change. They are restarted if the user passed
 * `--restart`, or if the value is a database password, because being locked out is worse than a needless restart.
 * Otherwise they are reported as unverifiable.
 */
function settlePossibleConsumers(
  { consumers, possibleConsumers = [], others = [], databases }: AnyRecipients,
  { mode, waiting }: Pick<DeliveryRules, 'mode' | 'waiting'>,
): { readonly consumers: readonly SecretConsumer[]; readonly others: readonly OtherHolder[] } {
  const isPassword =
    databases !== undefined &&
    [databases.users, databases.atStart.setByApps, databases.atStart.readByServers].some(
      ({ length }) => length > 0,
    );
  if (mode === 'all' || isPassword) return { consumers: [...consumers, ...possibleConsumers], others };
  const { unstarted = [], running = [] } = Object.groupBy(possibleConsumers, ({ workload }) =>
    waiting?.workloads.has(formatWorkload(workload)) ? 'unstarted' : 'running',
  );
  const holders = running.map(({ workload, reader }) =>
    unverifiableWorkload(workload, { code: 'keys-may-change', secret: reader.targetSecret }),
  );
  return { consumers: [...consumers, ...unstarted], others: [...others, ...uniqueHolders(holders)] };
}

/**
 * Plans the sync of one ExternalSecret. With a `problem`, it is skipped. With a `doubt`, it is synced, but is then
 * reported as unverifiable, with the doubt as the reason.
 */
function planReader(
  { namespace, name }: SyncedSecret,
  problem: Reason | undefined,
  doubt: Reason | undefined,
): ReaderProgress {
  return problem === undefined
    ? { namespace, name, state: 'waiting', ...(doubt !== undefined && { reason: doubt }) }
    : { namespace, name, state: 'skipped', reason: problem };
}

/** If the user named a cluster, the ExternalSecrets in the others are left for a later sync. */
function holdBackUnnamed({ view }: PlanContext, reader: ReaderProgress): ReaderProgress {
  const only = view.only;
  if (reader.state === 'skipped' || !isOutsideRequest(view, reader)) return reader;
  const reason: Reason = { code: 'sync-skipped', cause: { code: 'other-cluster-named', cluster: only } };
  return { ...reader, state: 'skipped', reason, isHeldBack: true };
}

function syncProblem(reader: SyncedSecret, policyStatus: PolicyStatus): Reason | undefined {
  const problem = policyProblem(policyStatus);
  return (
    reader.unsyncable ??
    (problem === undefined ? undefined : skippedSync(reader, { code: 'policy-not-enforced', problem }))
  );
}

function skippedSync(reader: SyncedSecret, cause: SkipCause): Reason {
  const isRefreshed = reader.unsyncable === undefined && Number.isFinite(maxRefreshDelayMs(reader));
  return { code: 'sync-skipped', cause, ...(isRefreshed && { refreshInterval: reader.refreshInterval }) };
}
