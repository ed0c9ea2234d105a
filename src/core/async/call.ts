/** The context of a call to another system, with its deadline. */

import { say, suggest } from '../cards/message.ts';
import { ChatelaineError } from '../errors.ts';
import type { Actor } from '../names/names.ts';
import type { ReadSet } from './read-set.ts';
import { type StartTimer, startTimer } from './timer.ts';

/**
 * Returns a signal that aborts with the given one, or with deadline-passed after this many milliseconds.
 * `clear` stops the timer.
 */
export function withDeadline(
  signal: AbortSignal,
  milliseconds: number,
  activity: string,
  start: StartTimer = startTimer,
): { readonly signal: AbortSignal; readonly clear: () => void } {
  const controller = new AbortController();
  const clear = start(milliseconds, () => {
    controller.abort(
      new ChatelaineError({
        code: 'deadline-passed',
        activity,
        problem: `the request took longer than ${Math.round(milliseconds / 1000)} s`,
        state: 'Changes made before the timeout were not undone.',
        next: say`Run ${suggest('secret status')} to check the current state.`,
        outcomeUnknown: true,
      }),
    );
  });
  return { signal: AbortSignal.any([signal, controller.signal]), clear };
}

/** Runs work with its own deadline: its call is aborted with deadline-passed after this many milliseconds. */
export async function within<T>(
  call: Call,
  milliseconds: number,
  activity: string,
  work: (call: Call) => Promise<T>,
): Promise<T> {
  const deadline = withDeadline(call.signal, milliseconds, activity);
  try {
    return await work({ ...call, signal: deadline.signal });
  } finally {
    deadline.clear();
  }
}

/** Passed along with every call to another system. */
export interface Call {
  /** Aborts the call. Already includes its deadline and the shutdown of the process. */
  readonly signal: AbortSignal;
  /** Sent along with the actor: to Vault as headers, to Kubernetes in the user agent, and to the log as fields. */
  readonly requestId: string;
  readonly actor?: Actor;
  /** Set during a dry run, in which no record may be changed. */
  readonly isDryRun?: true;
  /** Set if the answers decide what the bot does, so that its reads wait longer. See decision.ts. */
  readonly isDeciding?: true;
  /** Set while the searches of one plan or verdict share their reads. */
  readonly reads?: ReadSet | undefined;
  /** Set for a task that runs beside others. See peers.ts. */
  readonly awaitPeers?: ((signal: AbortSignal) => Promise<ReadSet>) | undefined;
  /** Told how many of the Vault paths have been read, if a user is watching. */
  readonly onRead?: ((done: number, total: number) => void) | undefined;
}
