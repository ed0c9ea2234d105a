/** The delivery step that restarts workloads. */

import pLimit from 'p-limit';
import { isKnownError } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import type { Actor } from '../core/names.ts';
import { formatObjectName, Namespace } from '../core/names.ts';
import { settleAll } from '../core/promises.ts';
import { retryWhileUnavailable } from '../core/retry.ts';
import { count } from '../core/text.ts';
import type { StepContext } from '../engine/operation.ts';
import type { Permissions } from '../permissions/permissions.ts';
import type { RolloutOutcome, WorkloadName } from '../ports/workloads.ts';
import { isReconciled } from '../ports/workloads.ts';
import { awaitDatabases, canLogIn } from './await-databases.ts';
import { workloadNameOf } from './prepare.ts';
import type { DeliveryState } from './state.ts';
import { ConsumerProgress, isUnfinished, isUpToDate } from './state.ts';
import { retryOnConflict } from './sync.ts';

const maxConcurrentRestarts = 8;

/**
 * Restarts each workload once its Secrets and databases have the new value, and waits until it is ready. Workloads
 * that Reloader restarts are only watched, and Flux objects are reconciled instead. Safe to repeat: the restart
 * annotation gets the same value each time (by default the operation ID), so no second rollout starts.
 */
export async function restartConsumers(context: StepContext<DeliveryState>): Promise<void> {
  const updated = new Set(context.state.readers.filter(isUpToDate).map(formatObjectName));
  await awaitDatabases(context, updated);
  const limit = pLimit(maxConcurrentRestarts);
  const consumers = context.state.consumers.map((consumer) =>
    skipIfForbidden(context, skipIfLockedOut(context.state, skipIfSecretIsStale(consumer, updated))),
  );
  const update = (index: number, consumer: ConsumerProgress): void => {
    consumers[index] = consumer;
    context.show({ consumers: [...consumers] });
  };
  await settleAll(
    consumers.map((consumer, index) =>
      limit(async () => {
        if (!isUnfinished(consumer)) return;
        update(index, { ...consumer, state: 'working' });
        try {
          update(index, await restartOne(context, consumer));
        } catch (error) {
          if (isKnownError(error, 'frozen')) update(index, consumer);
          throw error;
        }
      }),
    ),
  );
  context.show({ consumers });
}

/** Checks the permission for the workload's namespace again, because it may have been revoked since planning. */
function skipIfForbidden(
  { permissions, actor }: StepContext<DeliveryState>,
  consumer: ConsumerProgress,
): ConsumerProgress {
  const { by, namespace } = consumer;
  if (!isUnfinished(consumer) || by !== 'bot' || mayRestart(permissions, actor, namespace)) return consumer;
  return {
    ...consumer,
    state: 'skipped',
    why: `${skippedLabel(consumer)}: you have no right in ${namespace}`,
  };
}

/** The label for a workload that the delivery skips. */
export function skippedLabel({ kind }: Pick<WorkloadName, 'kind'>): string {
  return isReconciled(kind) ? 'not reconciled' : 'not restarted';
}

/** Anyone with permission to write a new version may also restart the workloads that need it. */
export function mayRestart(permissions: Permissions, actor: Actor, namespace: Namespace): boolean {
  return (
    permissions.allows(actor, 'rotate', { namespace }) || permissions.allows(actor, 'set', { namespace })
  );
}

/** A restart before the Secret has the new value would only load the old one again. */
function skipIfSecretIsStale(consumer: ConsumerProgress, updated: ReadonlySet<string>): ConsumerProgress {
  if (consumer.readers.every((reader) => updated.has(reader))) return consumer;
  // This workload needs no restart to pick up a new value, but its Secret was not updated.
  if (consumer.by === 'nobody' && consumer.outdated !== true) {
    return { ...consumer, why: 'goes on with the previous value: its Secret has not taken the new version' };
  }
  if (!isUnfinished(consumer)) return consumer;
  const why = `${skippedLabel(consumer)}: its Secret has not taken the new version`;
  return { ...consumer, state: 'skipped', why };
}

/** A new pod would load a password that the database doesn't accept yet. */
function skipIfLockedOut(
  state: Pick<DeliveryState, 'databaseUsers'>,
  consumer: ConsumerProgress,
): ConsumerProgress {
  if (consumer.by !== 'bot' || !isUnfinished(consumer) || canLogIn(state)) return consumer;
  const why = `${skippedLabel(consumer)}: its database may still have the old password`;
  return { ...consumer, state: 'skipped', why };
}

async function restartOne(
  context: StepContext<DeliveryState>,
  consumer: ConsumerProgress,
): Promise<ConsumerProgress> {
  // Each workload has its own timeout, so that a stuck rollout doesn't use up the time of queued ones.
  const call = context.within(context.state.rolloutMs);
  const started = context.clock.monotonic();
  const took = (): number => Math.round(context.clock.monotonic() - started);
  try {
    const ticket =
      consumer.ticket ??
      (await retryWhileUnavailable(
        context.clock,
        call,
        () => context.workloads.restart(workloadNameOf(consumer), consumer.mark ?? context.id, call),
        retryOnConflict,
      ));
    const outcome = await context.workloads.awaitRollout(ticket, call);
    return { ...consumer, ...describeRollout(outcome), tookMs: took() };
  } catch (error) {
    context.call.signal.throwIfAborted();
    if (!isRecoverable(error, context.call)) throw error;
    return { ...consumer, state: 'failed', why: `${error.wrong}. ${error.next}`, tookMs: took() };
  }
}

function describeRollout(outcome: RolloutOutcome): Pick<ConsumerProgress, 'state' | 'why'> {
  switch (outcome.state) {
    case 'ready':
      return { state: 'ready', why: outcome.replicas === 0 ? undefined : count(outcome.replicas, 'replica') };
    case 'failed':
      return { state: 'failed', why: `${outcome.reason}: ${outcome.message}` };
    case 'late':
      return {
        state: 'late',
        why:
          outcome.wanted === 0
            ? outcome.message
            : `${outcome.ready} of ${outcome.wanted} replicas ready; ${outcome.message}`,
      };
    case 'gone':
      return { state: 'gone', why: 'it was deleted meanwhile' };
  }
}
