/** Waits for a branch that has just been created. */

import type { Call } from '../../../core/async/call.ts';
import { poll } from '../../../core/async/poll.ts';
import type { Clock } from '../../../core/clock.ts';
import type { CommitId } from '../../../core/names/names.ts';

const timing = { intervalMs: 250, timeoutMs: 3_000 };

/**
 * Returns the branch's head commit, or undefined if the branch is still missing after a few seconds. GitHub can return
 * 404 for a moment after it has created a branch.
 */
export function waitForBranch(
  clock: Clock,
  readHead: () => Promise<CommitId | undefined>,
  call: Call,
): Promise<CommitId | undefined> {
  return poll({ clock, call }, timing, readHead);
}
