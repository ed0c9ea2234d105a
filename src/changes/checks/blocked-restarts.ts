/** Leaves a workload running if it only mounts the value, and the cluster would reject or revert its restart. */

import { isRereadingUnknown } from '../../core/ports/workloads.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { allConsumers } from '../delivery/plan/recipients.ts';
import { type ConsumerProgress, type DeliveryState, formatWorkload } from '../delivery/state.ts';
import type { PlannedChange } from './change.ts';
import { findSelfHealer, isUndo } from './delivery-checks.ts';

/** It covers servers, and apps that may reread the file. The write then ends unverified. For others, it is refused. */
export async function withBlockedRestartsSkipped(
  context: PlanContext,
  { source, request, recipients, delivery, deniedRestarts }: PlannedChange,
): Promise<DeliveryState> {
  if (request.mode !== 'needed' || isUndo(source)) return delivery;
  const findObstacle = async (consumer: ConsumerProgress): Promise<Reason | undefined> => {
    const name = formatWorkload(consumer);
    const denial = deniedRestarts?.get(name);
    if (denial !== undefined) return { code: 'restart-denied', ...denial };
    const isReset = recipients.consumers.some(
      ({ workload }) => workload.isRestartReset && formatWorkload(workload) === name,
    );
    return isReset && (await findSelfHealer(context, consumer)) !== undefined
      ? { code: 'restart-skipped', cause: { code: 'restart-would-revert' } }
      : undefined;
  };
  const mayReread = (consumer: ConsumerProgress): boolean =>
    request.isOtherLogin !== true &&
    allConsumers(recipients)
      .filter(({ workload }) => formatWorkload(workload) === formatWorkload(consumer))
      .every(({ workload }) => isRereadingUnknown(workload));
  const consumers = delivery.consumers.map(async (each): Promise<ConsumerProgress> => {
    const onlyMounts = each.by === 'bot' && each.uses.every((use) => use === 'volume');
    const reason = onlyMounts && (each.isServer || mayReread(each)) ? await findObstacle(each) : undefined;
    return reason === undefined ? each : { ...each, by: 'nobody', state: 'skipped', outdated: true, reason };
  });
  return { ...delivery, consumers: await Promise.all(consumers) };
}
