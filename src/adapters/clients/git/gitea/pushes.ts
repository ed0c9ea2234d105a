/**
 * Reads who pushed to a pull request from its timeline on Gitea. The record has gaps: a force-push deletes the earlier
 * entries, and a push to a closed pull request gets none.
 */

import { z } from 'zod';
import type { Call } from '../../../../core/async/call.ts';
import { CommitId } from '../../../../core/names/names.ts';
import type { GitHost, Push } from '../../../../core/ports/git-host.ts';
import { parseJsonBody } from '../../http.ts';
import type { HostClient } from '../request.ts';
import { Account, type Pull, Sha } from '../schemas.ts';

const Timeline = z
  .array(z.object({ id: z.int(), type: z.string(), user: Account.nullish(), body: z.string().nullish() }))
  .nullish();

/** A force-push lists the old and the new head. Any other push lists the new commits that the base branch lacks. */
const PushBody = z.object({ is_force_push: z.boolean(), commit_ids: z.array(CommitId) });

const Parents = z.object({ parents: z.array(Sha) });

/** Each commit costs a request. */
const maxCommits = 40;

export async function readGiteaPushes(
  host: HostClient,
  pull: Pull,
  isDescendant: GitHost['isDescendant'],
  call: Call,
): Promise<readonly Push[]> {
  const activity = `reading the push history of pull request ${pull.number}`;

  /** The head before a push is the one parent of its commits that is neither among them nor from the base branch. */
  async function headBefore(commits: readonly CommitId[]): Promise<CommitId | undefined> {
    const outside = new Set<CommitId>();
    for (const commit of commits) {
      const path = `/git/commits/${commit}?stat=false&verification=false&files=false`;
      const { parents } = await host.read(Parents, { path, activity }, call);
      for (const { sha } of parents) if (!commits.includes(sha)) outside.add(sha);
    }
    // `merge_base` lags behind a push, but after the merge, the base branch has the pull request's commits too.
    const base = pull.merged_at == null ? pull.base.sha : pull.merge_base;
    if (outside.size > 1 && base != null)
      for (const ancestor of outside)
        if (await isDescendant({ ancestor, of: base }, call)) outside.delete(ancestor);
    return outside.size === 1 ? [...outside][0] : undefined;
  }

  // Without `page`, Gitea returns the whole timeline. Its total count only covers the page, so it can't guide paging.
  const timeline = await host.read(Timeline, { path: `/issues/${pull.number}/timeline`, activity }, call);
  const entries = (timeline ?? []).filter(({ type }) => type === 'pull_push');
  const pushes: Push[] = [];
  let commitsLeft = maxCommits;
  for (const { user, body } of entries.toSorted((a, b) => b.id - a.id)) {
    const push = PushBody.safeParse(parseJsonBody(body ?? '').body).data;
    const { is_force_push: isForced, commit_ids: commits = [] } = push ?? {};
    const after = commits.at(-1);
    commitsLeft -= commits.length;
    if (commitsLeft < 0) break;
    if (after === undefined) continue;
    pushes.unshift({ by: user?.login, before: isForced ? commits[0] : await headBefore(commits), after });
  }
  return pushes;
}
