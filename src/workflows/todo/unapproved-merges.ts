/** Lists the merges that lacked an approval, which only a person can review. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { rejectedError } from '../../engine/records/rejected.ts';
import { type UnapprovedMerge, unapprovedMerges } from '../proposals/unapproved-merges.ts';
import type { WorkItem } from './items.ts';

interface MergeWork {
  readonly open: readonly WorkItem[];
  readonly dismissed: readonly WorkItem[];
  /** Says why the list may be incomplete. */
  readonly gaps: readonly string[];
}

export async function readUnapprovedMerges(records: RecordStore, call: Call): Promise<MergeWork> {
  const { items, problem } = await attempt(call, async () => {
    const { readable, rejected } = await records.of(unapprovedMerges).scan(call);
    return {
      items: readable.map(({ record }) => itemOfMerge(record)),
      problem: rejected[0] && rejectedError(rejected[0]).problem,
    };
  }).recover((error) => ({ items: [], problem: error.problem }));
  return {
    open: items.filter(({ dismissal }) => dismissal === undefined),
    dismissed: items.filter(({ dismissal }) => dismissal !== undefined),
    gaps: problem === undefined ? [] : [`Couldn’t check for unapproved merges: ${problem}.`],
  };
}

export function itemOfMerge({ target, pullRequest, commit, seenAt, dismissal }: UnapprovedMerge): WorkItem {
  return {
    kind: 'unapproved-merge',
    target,
    pullRequest,
    path: undefined,
    readers: [],
    occurrence: commit,
    date: seenAt,
    next: 'confirm',
    dismissal,
  };
}
