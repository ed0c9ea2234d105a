/** Runs one of the worker's Jobs from a step, and outlasts short outages while doing so. */

import type { Call } from '../core/async/call.ts';
import { attempt, isRecoverableOrFrozen } from '../core/async/interruption.ts';
import { retryWhileUnavailable } from '../core/async/retry.ts';
import { isTransient } from '../core/errors.ts';
import type { VaultPath } from '../core/names/names.ts';
import { workerDeadlineMs } from '../core/ports/worker.ts';
import type { StepContext } from './operation.ts';

/** How long the API server or Vault may be unavailable. */
const outageMs = 60_000;

export function despiteOutage<T>(
  { clock, call }: Pick<StepContext<never>, 'clock' | 'call'>,
  work: () => Promise<T>,
): Promise<T> {
  return retryWhileUnavailable(clock, call, work, { timeoutMs: outageMs });
}

interface WorkerJob<Outcome> {
  start(call: Call): Promise<void>;
  wait(call: Call): Promise<Outcome>;
  /** Withdraws the saved intent. It runs before an error is thrown, if this call certainly created no Job. */
  readonly onRefused?: (() => Promise<void>) | undefined;
}

export async function runWorkerJob<Outcome>(
  context: Pick<StepContext<never>, 'clock' | 'call' | 'within'>,
  job: WorkerJob<Outcome>,
): Promise<Outcome> {
  const { clock, call } = context;
  let mayExist = false;
  const start = (): Promise<void> =>
    job.start(call).catch((error: unknown) => {
      mayExist ||= isTransient(error);
      throw error;
    });
  try {
    await despiteOutage(context, start);
  } catch (error) {
    if (!mayExist && isRecoverableOrFrozen(error, call)) await job.onRefused?.();
    throw error;
  }
  const waiting = context.within(workerDeadlineMs);
  return retryWhileUnavailable(clock, waiting, () => job.wait(waiting));
}

/** Shows whether a Job without a result has written. Returns undefined if Vault can't be asked. */
export async function versionAfterJob(
  context: Pick<StepContext<never>, 'vault' | 'clock' | 'call'>,
  path: VaultPath,
): Promise<number | undefined> {
  return attempt(
    context.call,
    async () =>
      (await despiteOutage(context, () => context.vault.metadata(path, context.call))).currentVersion,
  ).recover(() => undefined);
}
