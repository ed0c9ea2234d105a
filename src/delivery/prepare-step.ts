/** The delivery step that records the state of workloads before their Secret changes. */

import { isRecoverable } from '../core/interruption.ts';
import { retryWhileUnavailable } from '../core/retry.ts';
import type { StepContext } from '../engine/operation.ts';
import type { RolloutBaseline } from '../ports/workloads.ts';
import { recordDatabaseBaselines } from './await-databases.ts';
import type { DeliveryState } from './state.ts';
import { ConsumerProgress, isUnfinished } from './state.ts';

export function workloadNameOf({ kind, namespace, name }: ConsumerProgress): RolloutBaseline['workload'] {
  return { kind, namespace, name };
}

/**
 * How long an unreachable API server may delay the write to Vault. After that, the delivery goes ahead without
 * watching the rollouts for which it has no baseline.
 */
const baselineTimeoutMs = 20_000;

/**
 * Records the baselines that are needed to detect the change later: the state of each workload that Reloader will
 * restart or Flux will reconcile, and the Secret version that each database operator has seen. Must run before a
 * Secret changes. Safe to repeat.
 */
export async function prepareDelivery(context: StepContext<DeliveryState>): Promise<void> {
  if (context.state.databaseUsers.some(({ before }) => before === undefined))
    await context.save({ databaseUsers: await recordDatabaseBaselines(context) });
  const needsBaselines = context.state.consumers.some(
    (each) => isOnlyWatched(each) && each.ticket === undefined && isUnfinished(each),
  );
  if (needsBaselines) await context.save({ consumers: await recordRolloutBaselines(context) });
}

/** Whether Reloader or Flux updates the workload as soon as its Secret changes, so that the bot only watches. */
function isOnlyWatched({ by }: ConsumerProgress): boolean {
  return by === 'reloader' || by === 'flux';
}

/**
 * Returns the workloads, with a new rollout baseline for each that Reloader or Flux updates. If the bot can't read a
 * baseline, it marks the workload as skipped. It doesn't restart that workload itself, because Reloader or Flux will
 * still do so.
 */
export async function recordRolloutBaselines(
  context: StepContext<DeliveryState>,
): Promise<ConsumerProgress[]> {
  const call = context.within(baselineTimeoutMs);
  return Promise.all(
    context.state.consumers.map(async (consumer) => {
      if (!isOnlyWatched(consumer)) return consumer;
      try {
        const ticket = await retryWhileUnavailable(context.clock, call, () =>
          context.workloads.watchRollout(workloadNameOf(consumer), call),
        );
        return { ...consumer, state: 'waiting' as const, why: undefined, ticket: toStoredBaseline(ticket) };
      } catch (error) {
        if (!isRecoverable(error, context.call)) throw error;
        const why = `Chatelaine can’t monitor the restart, because ${error.wrong}`;
        return { ...consumer, state: 'skipped' as const, why, ticket: undefined };
      }
    }),
  );
}

/**
 * Makes the bot responsible for every restart that Reloader should have started and hasn't. Reloader only reacts when
 * a Secret changes. If the Secret already had the new value and Reloader missed that change, the pods would otherwise
 * keep the old value.
 */
export async function takeOverFromReloader(context: StepContext<DeliveryState>): Promise<void> {
  const consumers = await Promise.all(context.state.consumers.map((each) => takeOverIfIdle(context, each)));
  await context.save({ consumers });
}

/**
 * Returns the consumer unchanged unless Reloader should have started its rollout and hasn't. In that case the restart
 * is assigned to the bot, or skipped if the plan doesn't allow the bot to restart this workload.
 */
export async function takeOverIfIdle(
  context: StepContext<DeliveryState>,
  consumer: ConsumerProgress,
): Promise<ConsumerProgress> {
  const { ticket, ...rest } = consumer;
  if (consumer.by !== 'reloader' || ticket === undefined || !isUnfinished(consumer)) return consumer;
  const call = context.within(baselineTimeoutMs);
  const current = await retryWhileUnavailable(context.clock, call, () =>
    context.workloads.watchRollout(workloadNameOf(consumer), call),
  ).catch((error: unknown) => {
    if (!isRecoverable(error, context.call)) throw error;
    return ticket;
  });
  const hasOtherTemplate = ticket.values === undefined || current.values !== ticket.values;
  if (current.generation > ticket.generation && hasOtherTemplate) return consumer;
  if (consumer.outdated === undefined) return { ...rest, by: 'bot' };
  const why = consumer.outdated ? 'was not restarted by Reloader' : 'doesn’t use the keys that changed';
  return { ...rest, by: 'nobody', state: 'skipped', why };
}

function toStoredBaseline({
  workload,
  uid,
  generation,
  values,
}: RolloutBaseline): NonNullable<ConsumerProgress['ticket']> {
  return { workload: { ...workload }, uid, generation, values };
}
