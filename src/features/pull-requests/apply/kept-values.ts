/** Keeps the bot from deploying or syncing a kept value that has become unfit for use. */

import { isDeepStrictEqual } from 'node:util';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { type ApplyContext, progressStep } from '../../../workflows/proposals/proposal.ts';
import { findUnfitKeptValues } from '../unfit-values.ts';
import { waitForArrival } from './live/wait.ts';

/** Checks again, and saves the finding. Throws if it can't be checked, so that the result isn't a success. */
export async function hasUnfitValue(context: ApplyContext): Promise<boolean> {
  const { vault, view, fleet, records, clock, worker, state } = context;
  const call = context.within(state.applyMs);
  const unfit = await retryWhileUnavailable(clock, call, () =>
    findUnfitKeptValues({ vault, view, fleet, records, clock, worker, call }, state),
  );
  if (!isDeepStrictEqual(unfit, state.progress.unfit))
    await context.save({ progress: { ...state.progress, unfit } });
  return unfit !== undefined;
}

/**
 * Returns whether the deployer must not be asked to apply the commit. It applies it anyway, so this waits for that:
 * a new secret's value can only be replaced once its ExternalSecret is in the cluster.
 */
export async function withholdsCommit(context: ApplyContext): Promise<boolean> {
  if (context.state.progress.applied?.state === 'done' || !(await hasUnfitValue(context))) return false;
  const isLate =
    context.state.progress.change === 'new' &&
    (await waitForArrival(context, context.within(context.state.applyMs, 'unasked deployer'))) === 'late';
  if (!(await hasUnfitValue(context))) return false;
  const applied = progressStep('skipped', `didn’t trigger ${context.deployer.name}`);
  const live = isLate ? progressStep('failed', 'the ExternalSecret is not in the cluster yet') : undefined;
  await context.save({ progress: { ...context.state.progress, applied, live } });
  return true;
}
