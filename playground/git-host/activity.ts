/** The activity log of the mock Git host, which records when each branch was updated. */

import type { Reply } from '../http-stand-in.ts';
import { type GitHostRequest, notFound, pageOf, time } from './request.ts';
import { type GitHostState, headOf, type RepositoryState } from './state.ts';

/**
 * The minimum simulated time between a push and a review. GitHub's timestamps have only whole seconds, so with a
 * shorter gap the bot couldn't tell which of the two came first.
 */
const reactionMs = 1_000;

/** Records that a branch has just been created, updated or deleted. */
export function recordUpdate(state: RepositoryState, branch: string, by: string): void {
  const previous = state.activity.findLast((each) => each.branch === branch);
  const open = [...state.pulls.values()].filter((pull) => pull.branch === branch && pull.state === 'open');
  const afterReviews = open.flatMap(({ reviews }) => reviews.map(({ at }) => at + reactionMs));
  const at = Math.max(state.now(), previous?.at ?? 0, ...afterReviews);
  state.activity.push({ branch, by, before: previous?.after, after: headOf(state, branch), at });
}

/**
 * Returns the timestamp for a review that is submitted now. If a push has just updated the branch, the timestamp is
 * moved to one second after that push.
 */
export function reviewTime(state: RepositoryState, branch: string): number {
  const previous = state.activity.findLast((each) => each.branch === branch);
  return previous?.before === undefined ? state.now() : Math.max(state.now(), previous.at + reactionMs);
}

export function listActivity({ activity, faults }: GitHostState, { query }: GitHostRequest): Reply {
  if (faults.noActivity) return notFound;
  const none = '0'.repeat(40);
  const entries = activity
    .map(({ branch, by, before = none, after = none, at }) => ({
      ref: `refs/heads/${branch}`,
      before,
      after,
      timestamp: time(at),
      actor: { login: by },
    }))
    .filter(({ ref }) => ref === (query.get('ref') ?? ref));
  return { status: 200, body: pageOf(entries.toReversed(), query) };
}
