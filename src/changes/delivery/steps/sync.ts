/** The delivery step that syncs ExternalSecrets. */

import pLimit from 'p-limit';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { settleAll } from '../../../core/async/promises.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { isKnownError } from '../../../core/errors.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { type PermittedCall, permitted } from '../../../core/permit.ts';
import { notLiveReason, type SyncOutcome, type VaultWrite } from '../../../core/ports/secret-sync.ts';
import { errorReason, type Reason } from '../../../core/reasons/reason.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { type DeliveryState, isUnfinished, ReaderProgress } from '../state.ts';

/**
 * Retry options for setting a sync or restart annotation: also retry after a write conflict. The conflict may come
 * from another operation that is delivering another secret of the same app. That operation's sync or restart may have
 * started before this value was written, so this operation must still set its own annotation.
 *
 * A conflict can also mean that this bot pod was paused and another pod took over the operation. Retrying is still
 * safe: by then this pod has learned of the takeover, and makes no more changes.
 */
export const retryOnConflict = { also: ['kubernetes-conflict'] } as const;

type SyncedState = Pick<DeliveryState, 'readers' | 'syncMs'> & Partial<Pick<DeliveryState, 'consumers'>>;

/** Limits the load on the API server. External Secrets itself processes only a few syncs at a time. */
const maxConcurrentSyncs = 16;

/**
 * Forces a sync of every unfinished ExternalSecret, and waits until the result is verified. Safe to repeat: the sync
 * annotation is set to the operation ID, so a sync that was already requested is only watched.
 */
export async function syncReaders(context: StepContext<SyncedState>, write?: VaultWrite): Promise<void> {
  const limit = pLimit(maxConcurrentSyncs);
  const ignoresVersions = !context.state.consumers?.some(({ by }) => by === 'reloader');
  const permit = await context.passGate({ ignoresVersions });
  const readers = [...context.state.readers];
  const waitName = `sync ${readers.map(formatObjectName).join()}`;
  const call = permitted(permit, context.within(context.state.syncMs, waitName));
  const update = (index: number, reader: ReaderProgress): void => {
    readers[index] = reader;
    context.update({ readers: [...readers] });
  };
  await settleAll(
    readers.map(async (reader, index) => {
      if (!isUnfinished(reader)) return;
      await syncOne(context, reader, { call, limit, write, update: (next) => update(index, next) });
    }),
  );
}

interface SyncOptions {
  readonly call: PermittedCall;
  readonly limit: ReturnType<typeof pLimit>;
  readonly write: VaultWrite | undefined;
  readonly update: (reader: ReaderProgress) => void;
}

async function syncOne(
  context: StepContext<SyncedState>,
  reader: ReaderProgress,
  { call, limit, write, update }: SyncOptions,
): Promise<void> {
  const { namespace, name, regenerates } = reader;
  const doubt = reader.reason;
  const base = { namespace, name, ...(regenerates && { regenerates }) };
  // Allow the sync to replace generated values only if the user still has the rotate permission. It may have been
  // revoked since they confirmed.
  const confirmed =
    regenerates && context.permissions.allows(context.actor, 'rotate', { namespace })
      ? regenerates
      : undefined;
  const started = context.clock.monotonic();
  const elapsedMs = (): number => Math.round(context.clock.monotonic() - started);
  try {
    const ticket = await limit(() =>
      retryWhileUnavailable(
        context.clock,
        call,
        () =>
          context.secretSync.forceSync({ namespace, name, regenerates: confirmed, write }, context.id, call),
        retryOnConflict,
      ),
    );
    update({ ...base, state: 'working', reason: doubt });
    const outcome = await context.secretSync.awaitSync(ticket, call);
    update({ ...base, ...describeSync(outcome, doubt), tookMs: elapsedMs() });
  } catch (error) {
    context.call.signal.throwIfAborted();
    if (!isRecoverable(error, context.call)) throw error;
    const skipped = isKnownError(error, 'policy-not-enforced', 'would-regenerate');
    context.log.info(
      { operation: context.id, name: formatObjectName(base), code: error.code },
      'reader not synced',
    );
    update({
      ...base,
      state: skipped ? 'skipped' : 'failed',
      reason: errorReason(error),
      tookMs: elapsedMs(),
    });
  }
}

function describeSync(
  outcome: SyncOutcome,
  doubt: Reason | undefined,
): Pick<ReaderProgress, 'state' | 'reason'> {
  if (outcome.state === 'live' && doubt !== undefined) return { state: 'unverifiable', reason: doubt };
  const reason = notLiveReason(outcome);
  return { state: outcome.state, ...(reason && { reason }) };
}
