/** The checks that a new value can be delivered safely. */

import { fallBackTo } from '../../core/async/interruption.ts';
import { locate } from '../../core/names/locate.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { hasOnePassword } from '../../core/ports/issuers.ts';
import { clusterKind } from '../../core/ports/other-holders.ts';
import type { WorkloadName } from '../../core/ports/workloads.ts';
import { isSetInAnyDatabase } from '../../keys/answer/password-usage.ts';
import type { Refusal } from '../../keys/refusals/refusal.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { checkRegeneration } from '../delivery/plan/regeneration.ts';
import { clustersInRolloutOrder } from '../delivery/rollout-order.ts';
import { formatWorkload, isUnfinished } from '../delivery/state.ts';
import type { ChangeCheck, PlannedChange, VaultChange } from './change.ts';

export const deliveryChecks: readonly ChangeCheck[] = [
  checkRolloutOrder,
  checkAllGetPassword,
  checkNothingFailing,
  checkPasswordArrives,
  checkRestartsHold,
  checkRestartsAdmitted,
  // Last, so that the user doesn't agree to lose generated values for a delivery that is then refused.
  ({ delivery, request }, context) => checkRegeneration(context, delivery.readers, request),
];

/**
 * Clusters get a new value one after the other, so that each tests it for the next. Refuses the write if the bot can't
 * sync any ExternalSecret in a cluster that comes before others. If the bot wrote the value to Vault anyway, External
 * Secrets in the later clusters would pick it up untested at the next refresh.
 */
export function checkRolloutOrder(change: PlannedChange, context: PlanContext): Refusal | undefined {
  const { source, delivery } = change;
  if (source.type !== 'kv' || source.isRestore || context.view.only !== undefined) return undefined;
  const unloaded = checkEarlierClustersLoaded(change, context);
  if (unloaded !== undefined) return unloaded;
  const stages = clustersInRolloutOrder(delivery, context.view, delivery.clusters).map((cluster) =>
    delivery.readers.filter((each) => locate(context.view, each).cluster === cluster),
  );
  const index = stages.findIndex((readers) => readers.every(({ state }) => state === 'skipped'));
  const blocked = stages[index]?.[0];
  const waiting = stages
    .slice(index + 1)
    .flat()
    .find(isUnfinished);
  if (blocked === undefined || waiting === undefined) return undefined;
  const isVisible = context.permissions.allows(context.actor, 'read', { namespace: blocked.namespace });
  return {
    code: 'earlier-cluster-blocked',
    first: locate(context.view, blocked).cluster,
    later: locate(context.view, waiting).cluster,
    ...(isVisible && { blocked: { reader: formatObjectName(blocked), reason: blocked.reason } }),
  };
}

/** A cluster whose objects were never listed has no stage in the plan, so the later clusters wouldn't wait for it. */
function checkEarlierClustersLoaded(
  { delivery, recipients }: PlannedChange,
  context: PlanContext,
): Refusal | undefined {
  const [unloaded] = recipients.unloaded ?? [];
  if (unloaded === undefined) return undefined;
  const { name: first, problem } = unloaded;
  const { clusters = [] } = delivery;
  const waiting = delivery.readers.filter(isUnfinished).map((each) => locate(context.view, each).cluster);
  const later = clusters.slice(clusters.indexOf(first) + 1).find((name) => waiting.includes(name));
  return later && { code: 'earlier-cluster-unloaded', first, later, problem };
}

/** Whether a database will reject the old value. */
function replacesPassword(source: VaultChange): boolean {
  if (source.type !== 'kv') return source.type === 'static-role';
  if (!source.isRestore && source.issuers?.some(hasOnePassword)) return true;
  return source.keys.some((key) => isSetInAnyDatabase(key, source.databases));
}

/** Refuses a new password if a cluster, an ExternalSecret or a workload would keep the old one. */
function checkAllGetPassword({ target, source, request, delivery }: PlannedChange): Refusal | undefined {
  if (!replacesPassword(source)) return undefined;
  const unreachable = delivery.others?.find(({ kind }) => kind === clusterKind);
  if (unreachable !== undefined) return { code: 'password-cluster-unseen', cluster: unreachable.name };
  const reader = delivery.readers.find(({ state }) => state === 'skipped');
  if (reader !== undefined)
    return { code: 'reader-keeps-password', reader: formatObjectName(reader), reason: reader.reason };
  const consumer = delivery.consumers.find(({ outdated }) => outdated === true);
  if (consumer === undefined || request.mode === 'none') return undefined;
  const { kind, reason } = consumer;
  return { code: 'workload-keeps-password', target, kind, workload: formatObjectName(consumer), reason };
}

/**
 * Refuses a new password if an ExternalSecret or a database operator is already failing. The password would then reach
 * either the app or its database, but not both.
 */
function checkNothingFailing({ source, recipients }: PlannedChange): Refusal | undefined {
  if (!replacesPassword(source)) return undefined;
  if (source.type === 'kv') {
    // A new key, or a value that a person entered, may be what fixes the failure.
    if (source.action !== 'rotate' || source.keys.some((key) => !source.existing.includes(key)))
      return undefined;
    const user = source.databases.users.find(({ problem }) => problem !== undefined);
    if (user?.problem !== undefined) return { code: 'operator-failing', user, problem: user.problem };
  }
  const failing = recipients.readers.find(({ ready }) => ready.status === 'False');
  return failing && { code: 'reader-failing', reader: formatObjectName(failing) };
}

/** Refuses a password that Vault generates if an ExternalSecret decodes it, since the bot can't choose its format. */
function checkPasswordArrives({ source, recipients }: PlannedChange): Refusal | undefined {
  const isGenerated = source.type === 'static-role' || (source.type === 'user-pair' && !source.isUndo);
  if (!isGenerated) return undefined;
  const readers = source.type === 'static-role' ? source.roleReaders : recipients.readers;
  const reader = readers.find(({ decodesPassword }) => decodesPassword === true);
  return reader && { code: 'password-decoded', reader: formatObjectName(reader) };
}

/**
 * Refuses a write if Argo CD's self-heal is known to revert a restart that it needs. A leak, an undo and `--restart`
 * go ahead, because the new value is urgent or the user insists. Their result reports the reverted restart.
 */
async function checkRestartsHold(
  { source, request, recipients, delivery }: PlannedChange,
  context: PlanContext,
): Promise<Refusal | undefined> {
  if (request.mode !== 'needed' || isUndo(source)) return undefined;
  const restarted = new Set(delivery.consumers.filter(({ by }) => by === 'bot').map(formatWorkload));
  for (const { workload } of recipients.consumers) {
    if (workload.isRestartReset !== true || !restarted.has(formatWorkload(workload))) continue;
    const application = await findSelfHealer(context, workload);
    if (application === undefined) continue;
    const isVisible = context.permissions.allows(context.actor, 'read', { namespace: workload.namespace });
    const names = { workload: formatObjectName(workload), application };
    return { code: 'restart-would-revert', ...(isVisible && { names }) };
  }
  return undefined;
}

/** Refuses a write if the cluster rejects a restart that it needs. The same urgent writes go ahead as above. */
function checkRestartsAdmitted(
  { source, delivery, deniedRestarts }: PlannedChange,
  { permissions, actor }: PlanContext,
): Refusal | undefined {
  if (isUndo(source)) return undefined;
  for (const consumer of delivery.consumers.filter(({ by }) => by === 'bot')) {
    const workload = formatWorkload(consumer);
    const denial = deniedRestarts?.get(workload);
    if (denial === undefined) continue;
    const isVisible = permissions.allows(actor, 'read', { namespace: consumer.namespace });
    return { code: 'restart-denied', ...denial, ...(isVisible && { workload }) };
  }
  return undefined;
}

export function isUndo(source: VaultChange): boolean {
  return (source.type === 'kv' && source.isRestore) || (source.type === 'user-pair' && source.isUndo);
}

/** Returns undefined if the Applications can't be read, because the pods will still show what happened. */
export async function findSelfHealer(
  { deployer, view, call }: PlanContext,
  workload: WorkloadName,
): Promise<string | undefined> {
  const deployments = await deployer.deployments(call, workload).catch(fallBackTo(undefined, call));
  const { namespace } = locate(view, workload);
  const applier = deployments?.applierOf({
    group: 'apps',
    kind: workload.kind,
    namespace,
    name: workload.name,
  });
  return applier?.selfHeals ? applier.name : undefined;
}
