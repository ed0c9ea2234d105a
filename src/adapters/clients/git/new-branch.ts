/** Waits for a branch that has just been created. */

import type { Call } from '../../../core/async/call.ts';
import { decisionTimeoutMs } from '../../../core/async/decision.ts';
import { poll } from '../../../core/async/poll.ts';
import type { Clock } from '../../../core/clock.ts';
import type { CommitId } from '../../../core/names/names.ts';

const intervalMs = 250;

/** Counted in answers instead of seconds, so that one slow 404 doesn't use up the wait. */
const maxReads = 12;

/**
 * Returns the branch's head commit, or undefined if the branch is still missing after a few seconds. GitHub can return
 * 404 for a moment after it has created a branch.
 */
export async function waitForBranch(
  clock: Clock,
  readHead: () => Promise<CommitId | undefined>,
  call: Call,
): Promise<CommitId | undefined> {
  let reads = 0;
  const found = await poll({ clock, call }, { intervalMs, timeoutMs: decisionTimeoutMs }, async () => {
    const head = await readHead();
    reads += 1;
    return head !== undefined || reads === maxReads ? { head } : undefined;
  });
  return found?.head;
}
