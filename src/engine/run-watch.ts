/** Runs an ended operation's watch, and extends it if the bot couldn't see everything at its end. */

import { isInterruption } from '../core/async/interruption.ts';
import { poll } from '../core/async/poll.ts';
import type { OperationWatch, WatchContext } from './operation.ts';

/** How long after its end a watch may take its last look. A later failure may have nothing to do with the operation. */
const maxDelayMs = 10 * 60_000;

const retryMs = 10_000;

export type WatchOutcome<State> =
  | { readonly code: 'unchanged' | 'unknown' }
  | { readonly code: 'changed'; readonly change: Partial<State>; readonly isLate: boolean };

interface WatchRun<State> extends Pick<WatchContext<State>, 'clock' | 'call'> {
  readonly watch: OperationWatch<State> | undefined;
  readonly openContext: () => WatchContext<State>;
  readonly onError: (error: unknown) => void;
}

/** A pod's status keeps its last exit, so one complete look at the end makes up for an earlier gap. */
export async function runWatch<State>(run: WatchRun<State>, until: number): Promise<WatchOutcome<State>> {
  const timeoutMs = until + maxDelayMs - run.clock.now();
  if (timeoutMs <= 0) return { code: 'unknown' };
  const outcome = await poll(run, { intervalMs: retryMs, timeoutMs }, () => tryToWatch(run, until));
  return outcome ?? { code: 'unknown' };
}

/** Returns undefined if a change may have been missed. */
async function tryToWatch<State>(
  run: WatchRun<State>,
  until: number,
): Promise<WatchOutcome<State> | undefined> {
  const leftMs = Math.max(0, until - run.clock.now());
  let hasGap = false;
  const onUnreadable = (): void => {
    hasGap = true;
  };
  try {
    const change = await run.watch?.findChange({ ...run.openContext(), onUnreadable }, leftMs);
    if (change !== undefined) return { code: 'changed', change, isLate: leftMs === 0 };
    return hasGap ? undefined : { code: 'unchanged' };
  } catch (error) {
    if (isInterruption(error, run.call)) throw error;
    run.onError(error);
    return undefined;
  }
}
