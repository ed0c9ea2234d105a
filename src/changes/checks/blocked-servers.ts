/** Leaves a server running if it only mounts the value, and the cluster would reject or revert its restart. */

import { type Reason, withClause } from '../../core/reasons/reason.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { type ConsumerProgress, type DeliveryState, formatWorkload } from '../delivery/state.ts';
import type { PlannedChange } from './change.ts';
import { findSelfHealer, isUndo } from './delivery-checks.ts';

/** For other workloads, such a restart is a reason to refuse. Releases accepted this write, so it ends unverified instead. */
export async function withBlockedServersSkipped(
  context: PlanContext,
  { source, request, recipients, delivery, deniedRestarts }: PlannedChange,
): Promise<DeliveryState> {
  if (request.mode !== 'needed' || isUndo(source)) return delivery;
  const findObstacle = async (server: ConsumerProgress): Promise<Reason | undefined> => {
    const name = formatWorkload(server);
    const denial = deniedRestarts?.get(name);
    if (denial !== undefined) return { code: 'restart-denied', ...denial };
    const isReset = recipients.consumers.some(
      ({ workload }) => workload.isRestartReset && formatWorkload(workload) === name,
    );
    return isReset && (await findSelfHealer(context, server)) !== undefined
      ? { code: 'restart-skipped', cause: { code: 'restart-would-revert' } }
      : undefined;
  };
  const consumers = delivery.consumers.map(async (each): Promise<ConsumerProgress> => {
    const onlyMounts = each.isServer && each.by === 'bot' && each.uses.every((use) => use === 'volume');
    const reason = onlyMounts ? await findObstacle(each) : undefined;
    return reason === undefined
      ? each
      : { ...each, by: 'nobody', state: 'skipped', outdated: true, ...withClause(reason) };
  });
  return { ...delivery, consumers: await Promise.all(consumers) };
}
