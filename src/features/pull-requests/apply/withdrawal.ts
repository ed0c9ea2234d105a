/** Ends the work on a merged change that was taken out of the base branch again. */

import type { Call } from '../../../core/async/call.ts';
import { fallBackTo, isRecoverableOrFrozen } from '../../../core/async/interruption.ts';
import { waitUntil } from '../../../core/async/poll.ts';
import { revertedPatch } from '../../../keys/metadata/reverted.ts';
import { updateHistory } from '../../../keys/metadata/update.ts';
import {
  type ApplyContext,
  type ProposalProgress,
  unverifiedStep,
} from '../../../workflows/proposals/proposal.ts';
import { requireGitHost } from '../../../workflows/proposals/services.ts';
import { isWithdrawn } from './change-in-git.ts';

export function wasWithdrawn({ applied }: ProposalProgress): boolean {
  return applied?.reason?.code === 'change-withdrawn';
}

/** Returns false if the Git host can't be asked now. */
export function checkWithdrawn(context: ApplyContext, call: Call): Promise<boolean> {
  return isWithdrawn(requireGitHost(context), context.state, call).catch(fallBackTo(false, context.call));
}

const firstPauseMs = 15_000;

const maxPauseMs = 5 * 60_000;

/** Runs a wait that can take days, and stops it if the change is withdrawn in the meantime. */
export async function unlessWithdrawn<Result>(
  context: ApplyContext,
  call: Call,
  wait: (call: Call) => Promise<Result>,
): Promise<Result | 'withdrawn'> {
  const { clock } = context;
  const stop = new AbortController();
  const watching = { ...call, signal: AbortSignal.any([context.call.signal, stop.signal]) };
  const watch = async (): Promise<'withdrawn'> => {
    const intervalMs = (pauses: number): number => Math.min(firstPauseMs * (pauses + 1), maxPauseMs);
    await clock.sleep(firstPauseMs, watching.signal);
    await waitUntil({ clock, call: watching }, { intervalMs }, () => checkWithdrawn(context, watching));
    return 'withdrawn';
  };
  const both = [wait({ ...call, signal: AbortSignal.any([call.signal, stop.signal]) }), watch()] as const;
  try {
    return await Promise.race(both);
  } finally {
    stop.abort();
    await Promise.allSettled(both);
  }
}

/** Saves the outcome, and marks the values in Vault so that the same request can be made again. Safe to repeat. */
export async function saveWithdrawal(context: ApplyContext): Promise<void> {
  const { object, path, progress, sources, write } = context.state;
  const { target, version } = progress;
  // A version that someone else may have written must not pass for the request's own.
  if (path !== undefined && version !== undefined && write?.state === 'written') {
    await updateHistory(
      { vault: context.vault, call: context.within(30_000) },
      path,
      revertedPatch({ target, sources, version }),
    ).catch((error: unknown) => {
      if (!isRecoverableOrFrozen(error, context.call)) throw error;
    });
  }
  const branch = requireGitHost(context).base;
  const applied = unverifiedStep('failed', { code: 'change-withdrawn', file: object.path, branch });
  await context.save({
    progress: { ...progress, applied, live: { state: 'skipped', text: 'not verified' } },
  });
}
