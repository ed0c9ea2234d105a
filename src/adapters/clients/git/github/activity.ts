/** Reads a branch's updates from the repository's activity log on GitHub. */

import { z } from 'zod';
import type { Call } from '../../../../core/async/call.ts';
import { CommitId } from '../../../../core/names/names.ts';
import type { Push } from '../../../../core/ports/git-host.ts';
import type { HostClient, Request } from '../request.ts';
import { Account } from '../schemas.ts';

/** One update of a branch. GitHub records the time and the account itself, whereas those in a commit can be forged. */
const BranchUpdate = z.object({
  before: z.string(),
  after: z.string(),
  timestamp: z.iso.datetime({ offset: true }),
  actor: Account.nullish(),
});

export type BranchUpdate = z.infer<typeof BranchUpdate>;

/** Returns the branch's latest 100 updates, newest first. The list is empty if GitHub doesn't provide it. */
export async function readUpdates(
  host: HostClient,
  branch: string,
  call: Call,
): Promise<readonly BranchUpdate[]> {
  const request: Request = {
    path: `/activity?ref=${encodeURIComponent(`refs/heads/${branch}`)}&direction=desc&per_page=100`,
    activity: `reading the push history of ${branch}`,
    permission: 'Contents: read',
  };
  return (await host.find(z.array(BranchUpdate), request, call)) ?? [];
}

export async function readGithubPushes(
  host: HostClient,
  branch: string,
  call: Call,
): Promise<readonly Push[]> {
  return (await readUpdates(host, branch, call)).toReversed().flatMap((update) => {
    const after = commitOf(update.after);
    return after === undefined ? [] : { by: update.actor?.login, before: commitOf(update.before), after };
  });
}

/** An ID of zeros means that the branch didn't exist. */
export function commitOf(id: string | undefined): CommitId | undefined {
  return /^0+$/.test(id ?? '0') ? undefined : CommitId.safeParse(id).data;
}
