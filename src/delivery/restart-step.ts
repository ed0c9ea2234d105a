/** The delivery step that restarts workloads. */

import pLimit from 'p-limit';
import { isKnownError } from '../core/errors.ts';
import { isRecoverable } from '../core/interruption.ts';
import { formatObjectName } from '../core/names.ts';
import { settleAll } from '../core/promises.ts';
import { retryWhileUnavailable } from '../core/retry.ts';
import { count } from '../core/text.ts';
import type { StepContext } from '../engine/operation.ts';
import type { RolloutOutcome } from '../ports/workloads.ts';
import { awaitDatabases } from './await-databases.ts';
import { takeOverIfIdle, workloadNameOf } from './prepare-step.ts';
import { skipIfForbidden, skipIfLockedOut, skipIfSecretIsStale } from './restart-decision.ts';
import type { DeliveryState } from './state.ts';
import { ConsumerProgress, isUnfinished, isUpToDate } from './state.ts';
import { retryOnConflict } from './sync-step.ts';

const maxConcurrentRestarts = 8;

/**
 * Restarts each workload once its Secrets and databases have the new value, and waits until it is ready. Workloads
 * that Reloader restarts are only watched unless Reloader doesn't react, and Flux objects are reconciled instead. Safe to repeat: the restart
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
          update(index, await restartOrWatch(context, consumer));
        } catch (error) {
          if (isKnownError(error, 'frozen')) update(index, consumer);
          throw error;
        }
      }),
    ),
  );
  context.show({ consumers });
}

/** How long Reloader may take to start a rollout. It may not be running, or may not watch the namespace. */
const reloaderTimeoutMs = 15_000;

async function restartOrWatch(
  context: StepContext<DeliveryState>,
  consumer: ConsumerProgress,
): Promise<ConsumerProgress> {
  const { rolloutMs } = context.state;
  if (consumer.by !== 'reloader') return restartOne(context, consumer, rolloutMs);
  const firstWaitMs = Math.min(reloaderTimeoutMs, rolloutMs / 2);
  const first = await restartOne(context, consumer, firstWaitMs);
  if (first.state !== 'late') return first;
  const next = skipIfForbidden(
    context,
    skipIfLockedOut(context.state, await takeOverIfIdle(context, consumer)),
  );
  if (!isUnfinished(next)) return next;
  const result = await restartOne(context, next, next.by === 'bot' ? rolloutMs : rolloutMs - firstWaitMs);
  return { ...result, tookMs: (first.tookMs ?? 0) + (result.tookMs ?? 0) };
}

async function restartOne(
  context: StepContext<DeliveryState>,
  { outdated: _planned, ...consumer }: ConsumerProgress,
  timeoutMs: number,
): Promise<ConsumerProgress> {
  // Each workload has its own timeout, so that a stuck rollout doesn't use up the time of queued ones.
  const call = context.within(timeoutMs);
  const started = context.clock.monotonic();
  const elapsedMs = (): number => Math.round(context.clock.monotonic() - started);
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
    return { ...consumer, ...describeRollout(outcome), tookMs: elapsedMs() };
  } catch (error) {
    context.call.signal.throwIfAborted();
    if (!isRecoverable(error, context.call)) throw error;
    return { ...consumer, state: 'failed', why: `${error.wrong}. ${error.next}`, tookMs: elapsedMs() };
  }
}

/** The reason is either a phrase or a code such as `ProgressDeadlineExceeded`. A code goes after the message. */
function describeFailure({ reason, message }: Extract<RolloutOutcome, { state: 'failed' }>): string {
  return reason.includes(' ') ? `${reason}: ${message}` : `${message} (${reason})`;
}

function describeRollout(outcome: RolloutOutcome): Pick<ConsumerProgress, 'state' | 'why'> {
  switch (outcome.state) {
    case 'ready':
      return { state: 'ready', why: outcome.replicas === 0 ? undefined : count(outcome.replicas, 'replica') };
    case 'failed':
      return { state: 'failed', why: describeFailure(outcome) };
    case 'late':
      return {
        state: 'late',
        why:
          outcome.wanted === 0
            ? outcome.message
            : `its rollout timed out with ${outcome.ready} of ${outcome.wanted} replicas ready (${outcome.message})`,
      };
    case 'gone':
      return { state: 'gone', why: 'it was deleted during the operation' };
  }
}
