/** Waits until a merged proposal has taken effect in the cluster, with the check for its kind. */

import type { Call } from '../../../../core/async/call.ts';
import { isRecoverableOrFrozen } from '../../../../core/async/interruption.ts';
import { pollUntilDeadline } from '../../../../core/async/poll.ts';
import { isKnownError, isTransient } from '../../../../core/errors.ts';
import { formatObjectName, manifestName, type ObjectName } from '../../../../core/names/names.ts';
import {
  type ApplyContext,
  type ApplyState,
  type ProposalProgress,
  type ProposedObject,
  progressStep,
  type StepProgress,
} from '../../../../workflows/proposals/proposal.ts';
import { issuedCertificate, removedCertificate } from './certificate.ts';
import type { Arrival, CheckResult, LiveCheck } from './check.ts';
import { appliedSecret, encryptedFile, removedSecret } from './encrypted.ts';
import {
  addedKeys,
  addedUserPair,
  newExternalSecret,
  removedExternalSecret,
  sameExternalSecret,
} from './external-secret.ts';

/** The check for each kind of object. `other` covers the changes that have no check of their own. */
const liveChecks: Readonly<
  Record<
    ProposedObject['kind'],
    Partial<Record<ProposalProgress['change'], LiveCheck>> & { other: LiveCheck }
  >
> = {
  ExternalSecret: {
    new: newExternalSecret,
    add: addedKeys,
    overlap: addedUserPair,
    remove: removedExternalSecret,
    other: sameExternalSecret,
  },
  Certificate: { remove: removedCertificate, other: issuedCertificate },
  Secret: { remove: removedSecret, other: appliedSecret },
  File: { other: encryptedFile },
};

function liveCheckOf({ object: { kind }, progress: { change } }: ApplyState): LiveCheck {
  return liveChecks[kind][change] ?? liveChecks[kind].other;
}

/** Waits until the change is live, and saves what could be verified. */
export async function waitForObject(context: ApplyContext): Promise<void> {
  const { object, progress, syncMs, settleMs = 0 } = context.state;
  if (progress.live?.state === 'done') return;
  const { checkLive, ifLate = 'has not appeared in the cluster' } = liveCheckOf(context.state);
  const label = `${object.kind} ${formatObjectName(object)}`;
  await saveLive(context, { state: 'working', text: `waiting for ${label}` });
  const call = context.within(Math.max(syncMs, 60_000) + settleMs, label);
  const result = await pollUntilSeen(context, call, () => checkLive(context, call));
  await (result === undefined
    ? saveLive(context, { state: 'failed', text: `${label} ${ifLate}` })
    : saveLive(context, result, result.state === 'done' && isSecretUnused(context)));
}

/**
 * Waits until the object in the cluster shows the change. Returns 'late' if the call times out first. `name` selects
 * the object's namesake in another cluster.
 */
export async function waitForArrival(
  context: ApplyContext,
  call: Call,
  name: ObjectName = manifestName(context.state.object),
): Promise<Arrival | 'late'> {
  const { checkArrival } = liveCheckOf(context.state);
  const intervalMs = (pauses: number): number => Math.min(pollMs * (1 + Math.floor(pauses / 20)), maxPollMs);
  const arrival = await pollUntilDeadline({ clock: context.clock, call }, { intervalMs }, () =>
    checkArrival(context, name, call).catch((error: unknown) => {
      if (call.signal.aborted || isTransient(error)) return undefined;
      throw error;
    }),
  );
  context.call.signal.throwIfAborted();
  return arrival ?? 'late';
}

function saveLive(context: ApplyContext, live: StepProgress, isUnused?: boolean): Promise<void> {
  return context.save({ progress: { ...context.state.progress, live }, isUnused });
}

function isSecretUnused({ state: { object, progress }, cluster, workloads }: ApplyContext): boolean {
  const { secret } = progress;
  return (
    secret !== undefined &&
    cluster.health().ready &&
    workloads.workloadsUsing(object.namespace, secret).length === 0
  );
}

const pollMs = 500;

const maxPollMs = 15_000;

/** These errors occur briefly while the deployer applies an object. */
const retryableCodes = ['kubernetes-missing', 'kubernetes-conflict'] as const;

async function pollUntilSeen(
  context: ApplyContext,
  call: Call,
  check: () => Promise<CheckResult>,
): Promise<StepProgress | undefined> {
  let onTimeout: StepProgress | undefined;
  const seen = await pollUntilDeadline({ clock: context.clock, call }, { intervalMs: pollMs }, async () => {
    const result = await check().catch((error: unknown): CheckResult => {
      if (!isRecoverableOrFrozen(error, context.call)) throw error;
      const text = `can’t verify the change: ${error.problem}`;
      const isRetryable = isTransient(error) || isKnownError(error, ...retryableCodes) || call.signal.aborted;
      return isRetryable ? 'not-yet' : progressStep('failed', text);
    });
    if (result !== 'not-yet' && 'state' in result) return result;
    // A check that was cut short by the deadline doesn't replace the result of the previous one.
    if (!call.signal.aborted) onTimeout = result === 'not-yet' ? undefined : result.onTimeout;
    return undefined;
  });
  if (seen === undefined) context.call.signal.throwIfAborted();
  return seen ?? onTimeout;
}
