/** Runs an ended operation's watch, and extends it if the bot couldn't see everything at its end. */

import { isInterruption } from '../core/async/interruption.ts';
import { poll } from '../core/async/poll.ts';
import type { OperationWatch, WatchContext, WatchGap } from './operation.ts';

/** How long after its end a watch may make its last check. A later failure may have nothing to do with the operation. */
const maxDelayMs = 10 * 60_000;

/** A watch's last regular check can end this long after its time. A later one means that the process was suspended. */
const maxOverrunMs = 60_000;

const retryMs = 10_000;

export type WatchOutcome<State> =
  | { readonly code: 'unchanged' | 'unknown' }
  | { readonly code: 'changed'; readonly change: Partial<State>; readonly isLate: boolean };

interface WatchRun<State> extends Pick<WatchContext<State>, 'clock' | 'call'> {
  readonly watch: OperationWatch<State> | undefined;
  readonly openContext: () => WatchContext<State>;
  /** Gets only the first error. */
  readonly onError: (error: unknown) => void;
}

/** A pod's status keeps its last exit, so one complete check at the end makes up for an earlier gap. */
export async function runWatch<State>(run: WatchRun<State>, until: number): Promise<WatchOutcome<State>> {
  const timeoutMs = until + maxDelayMs - run.clock.now();
  if (timeoutMs <= 0) return { code: 'unknown' };
  const intervalMs = (retries: number): number => (retries === 0 ? 0 : retryMs);
  let hasFailed = false;
  const outcome = await poll(run, { intervalMs, timeoutMs }, () =>
    tryToWatch(run, until).catch((error: unknown) => {
      if (isInterruption(error, run.call)) throw error;
      if (!hasFailed) run.onError(error);
      hasFailed = true;
      return undefined;
    }),
  );
  return outcome ?? { code: 'unknown' };
}

/** Returns undefined if another check may find a change that this one missed. */
async function tryToWatch<State>(
  run: WatchRun<State>,
  until: number,
): Promise<WatchOutcome<State> | undefined> {
  const leftMs = Math.max(0, until - run.clock.now());
  const gaps = new Map<WatchGap, number>();
  const change = await run.watch?.findChange(
    { ...run.openContext(), onGap: (gap) => void gaps.set(gap, run.clock.now()) },
    leftMs,
  );
  const isLate = leftMs === 0 || run.clock.now() > until + maxOverrunMs;
  if (change !== undefined) return { code: 'changed', change, isLate };
  // Complete checks have followed an older gap.
  if ((gaps.get('unreadable') ?? 0) > until - maxOverrunMs) return undefined;
  return { code: isLate && gaps.has('gone') ? 'unknown' : 'unchanged' };
}
