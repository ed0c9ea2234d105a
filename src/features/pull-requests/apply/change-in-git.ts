/** Tells whether a commit still has a merged change, after a revert or a rewrite of the branch's history. */

import type { Call } from '../../../core/async/call.ts';
import { RepoPath } from '../../../core/names/git.ts';
import type { CommitId } from '../../../core/names/names.ts';
import type { GitHost } from '../../../core/ports/git-host.ts';
import { mentions } from '../../../repository/references.ts';
import type { ApplyState } from '../../../workflows/proposals/proposal.ts';

export type MergedChange = Pick<ApplyState, 'object' | 'progress' | 'commit'>;

/** 'no-file' is a revert, unless the file was moved. */
type Presence = 'present' | 'reverted' | 'no-file' | 'unknown';

/**
 * Compares the file at a commit with the merged file. If they differ, the names that the change added or removed
 * decide. An edit of an encrypted file leaves no such trace, so only a return to an older file can be recognised.
 */
export async function findChangeAt(
  host: GitHost,
  { object, progress, commit }: MergedChange,
  at: CommitId,
  call: Call,
): Promise<Presence> {
  if (at === commit) return 'present';
  const file = RepoPath.parse(object.path);
  const [merged = '', now] = await Promise.all([
    host.readFile(file, commit, call),
    host.readFile(file, at, call),
  ]);
  if (now === undefined) return progress.change === 'remove' ? 'present' : 'no-file';
  return now === merged ? 'present' : compareFiles({ object, progress }, merged, now);
}

function compareFiles(
  { object, progress: { change, properties: keys } }: Omit<MergedChange, 'commit'>,
  merged: string,
  now: string,
): Presence {
  const isRemoval = change === 'remove';
  if (change === 'edit') return encryptedAt(now) < encryptedAt(merged) ? 'reverted' : 'unknown';
  if (!['new', 'add', 'remove'].includes(change)) return 'unknown';
  const names = change === 'new' || keys.length === 0 ? [object.name] : keys;
  const traces = names.filter((name) => mentions(merged, name) !== isRemoval);
  if (traces.length === 0) return 'unknown';
  return traces.every((name) => mentions(now, name) !== isRemoval) ? 'present' : 'reverted';
}

/** When SOPS last encrypted a file. NaN if the file doesn't say. */
function encryptedAt(text: string): number {
  return Date.parse(/lastmodified["':= ]{1,5}([\dTZ:+-]{20,25})/.exec(text)?.[1] ?? '');
}

/** Whether a commit follows the merge commit, or has the same change in a history that was force-pushed over it. */
export async function carriesChange(
  host: GitHost,
  change: MergedChange,
  other: CommitId,
  call: Call,
): Promise<boolean> {
  if (await host.isDescendant({ ancestor: change.commit, of: other }, call)) return true;
  const head = await host.head(host.base, call);
  if (head === undefined || (await host.isDescendant({ ancestor: change.commit, of: head }, call)))
    return false;
  return (
    (await host.isDescendant({ ancestor: other, of: head }, call)) &&
    (await findChangeAt(host, change, other, call)) === 'present'
  );
}

/** Whether the base branch has lost the change, so that waiting for a deployer to apply it is useless. */
export async function isWithdrawn(host: GitHost, change: MergedChange, call: Call): Promise<boolean> {
  const head = await host.head(host.base, call);
  if (head === undefined) return false;
  const presence = await findChangeAt(host, change, head, call);
  return presence === 'unknown'
    ? !(await host.isDescendant({ ancestor: change.commit, of: head }, call))
    : presence !== 'present';
}
