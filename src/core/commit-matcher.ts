/** Tells whether a commit contains a wanted commit. */

import type { Call } from './async/call.ts';
import { attempt } from './async/interruption.ts';
import type { CommitId } from './names/names.ts';

interface WantedCommit {
  readonly commit: CommitId;
  readonly isDescendant?: (commit: CommitId, call: Call) => Promise<boolean>;
}

/**
 * Returns a test for whether a commit is the wanted one or has it in its history. Answers are remembered. If the Git
 * host can't be asked now, the test returns false and asks again the next time.
 */
export function commitMatcher(
  { commit: wanted, isDescendant }: WantedCommit,
  call: Call,
): (commit: CommitId | undefined) => Promise<boolean> {
  const answers = new Map<CommitId, boolean>([[wanted, true]]);
  return async (commit) => {
    if (commit === undefined) return false;
    const known = answers.get(commit);
    if (known !== undefined || isDescendant === undefined) return known ?? false;
    return attempt(call, async () => {
      const contains = await isDescendant(commit, call);
      answers.set(commit, contains);
      return contains;
    }).recover(() => false);
  };
}
