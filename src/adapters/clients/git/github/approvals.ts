/**
 * Checks that a GitHub approval was given for the commit that it names. Threat: after a force-push or "Update branch",
 * GitHub can move an approval's `commit_id` to the new head, which the reviewer has never seen.
 */

import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import type { Call } from '../../../../core/async/call.ts';
import type { CommitId } from '../../../../core/names/names.ts';
import type { Review } from '../../../../core/ports/git-host.ts';
import type { Dialect } from '../dialect.ts';
import type { HostClient, Request } from '../request.ts';
import type { Pull } from '../schemas.ts';
import { type BranchUpdate, commitOf, readUpdates } from './activity.ts';

/** The files that a commit changes. `sha` identifies a file's new content. */
const ChangedFiles = z.object({
  files: z.array(
    z.object({
      filename: z.string(),
      previous_filename: z.string().nullish(),
      status: z.string(),
      sha: z.string(),
    }),
  ),
});

/** GitHub silently truncates the file list of a comparison at this length. */
const maxComparedFiles = 300;

/** Returns a function that removes the commit from every approval that can't be confirmed for that commit. */
export function createApprovalCheck(host: HostClient): Dialect['confirmApprovals'] {
  const changesByRange = new LRUCache<string, string>({ max: 100 });

  /** Describes a commit's changes in a comparable form. Returns undefined if the complete list isn't available. */
  async function readChanges({ base }: Pull, commit: CommitId, call: Call): Promise<string | undefined> {
    if (base.sha == null) return undefined;
    const range = `${base.sha}...${commit}`;
    if (changesByRange.has(range)) return changesByRange.get(range);
    const request: Request = {
      path: `/compare/${range}?per_page=1`,
      activity: `reading the changes in commit ${commit.slice(0, 8)}`,
      permission: 'Contents: read',
      // The response includes the diff, which could contain a secret that someone committed in plaintext.
      skipCache: true,
    };
    const response = await host.send({ ...request, allowedStatuses: [404] }, call);
    const files = ChangedFiles.safeParse(response.body).data?.files ?? [];
    if (files.length === 0 || files.length >= maxComparedFiles) return undefined;
    const changes = JSON.stringify(files.map((file) => JSON.stringify(file)).toSorted());
    changesByRange.set(range, changes);
    return changes;
  }

  async function isEquivalent(pull: Pull, seen: CommitId, named: CommitId, call: Call): Promise<boolean> {
    if (seen === named) return true;
    const changes = await readChanges(pull, seen, call);
    return changes !== undefined && changes === (await readChanges(pull, named, call));
  }

  return async (reviews, readPull, call) => {
    if (!reviews.some(({ verdict }) => verdict === 'approved')) return reviews;
    const pull = await readPull();
    const updates = await readUpdates(host, pull.head.ref, call);
    return Promise.all(
      reviews.map(async (review): Promise<Review> => {
        const { commit, ...withoutCommit } = review;
        if (review.verdict !== 'approved' || commit === undefined) return review;
        const heads = headsAt(updates, review.at);
        const matches = await Promise.all(heads.map((seen) => isEquivalent(pull, seen, commit, call)));
        return heads.length > 0 && matches.every(Boolean) ? review : withoutCommit;
      }),
    );
  };
}

/**
 * Returns the commits that the branch may have pointed to at a given time. GitHub reports whole seconds, so there are
 * several if the branch was updated in that same second. `updates` is sorted newest first.
 */
export function headsAt(updates: readonly BranchUpdate[], at: string): readonly CommitId[] {
  const time = Date.parse(at);
  const previous = updates.find(({ timestamp }) => Date.parse(timestamp) < time);
  const simultaneous = updates.filter(({ timestamp }) => Date.parse(timestamp) === time);
  const ids = new Set([previous?.after, ...simultaneous.flatMap(({ before, after }) => [before, after])]);
  return [...ids].flatMap((id) => commitOf(id) ?? []);
}
