/** Stores the pull requests that took effect without the approval that they needed, for the to-do list. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { CommitId, StoredActor } from '../../core/names/names.ts';
import type { RecordKind, RecordStore } from '../../engine/records/records.ts';
import { isFromTerminal } from '../../engine/records/signature.ts';
import type { ProposalProgress } from './proposal.ts';

const UnapprovedMerge = z.strictObject({
  /** The Secret or Certificate, such as `media/web`. It names its cluster if there are several. */
  target: z.string().max(400),
  pullRequest: z.int(),
  commit: CommitId,
  seenAt: z.iso.datetime(),
  dismissal: z.strictObject({ on: z.string(), by: z.string(), reason: z.string() }).optional(),
  /** Who last dismissed or reopened the item. */
  changedBy: StoredActor.optional(),
});

export type UnapprovedMerge = z.infer<typeof UnapprovedMerge>;

/** Optional, because it restricts nothing. A target has one record, for its latest such merge. */
export const unapprovedMerges: RecordKind<UnapprovedMerge> = {
  name: 'optional-unapproved-merge',
  schema: UnapprovedMerge,
  id: idOfMerge,
  terminalMaySign: ({ changedBy: actor }, signer) =>
    signer === 'terminal' && actor !== undefined && isFromTerminal({ actor }, signer),
};

export function idOfMerge({ target }: Pick<UnapprovedMerge, 'target'>): string {
  return createHash('sha256').update(target).digest('hex').slice(0, 32);
}

/** Such a change has no part in Vault that the bot could have held back. */
export function lacksApproval({ approval }: Pick<ProposalProgress, 'approval'>): boolean {
  return approval?.state === 'unverifiable';
}

/** Safe to repeat: a dismissal of the same merge stays. */
export async function recordUnapprovedMerge(
  records: RecordStore,
  merge: UnapprovedMerge,
  call: Call,
): Promise<void> {
  const all = records.of(unapprovedMerges);
  for (;;) {
    call.signal.throwIfAborted();
    const before = await all.get(call, idOfMerge(merge));
    if (before?.record?.commit === merge.commit || (await all.save(before, merge, call)) !== undefined)
      return;
  }
}
