/** Describes what an edit of a pull request amounts to. The stored proposal keeps the bot's draft until the merge is accepted. */

import { sentence } from '../../../core/cards/card.ts';
import type { ChatelaineError } from '../../../core/errors.ts';
import type { CommitId } from '../../../core/names/names.ts';
import type { Proposal } from '../../../core/ports/git-host.ts';
import { storedText } from '../../../repository/notes.ts';
import type {
  ProposalProgress,
  ProposalRecord,
  RevisionSummary,
} from '../../../workflows/proposals/proposal.ts';

export type Revision =
  | { readonly state: 'as-planned' }
  | { readonly state: 'followed'; readonly record: ProposalRecord }
  /** refused: the result is unclear, or isn't allowed. unknown: something couldn't be read, so ask again later. */
  | { readonly state: 'refused' | 'unknown'; readonly error: ChatelaineError };

/** Whether the proposal writes to Vault according to an ExternalSecret that the bot drafted. */
export function isRevisable({ path, commit, progress: { change } }: ProposalRecord): boolean {
  return path !== undefined && commit !== undefined && (change === 'new' || change === 'add');
}

/** The commit whose manifests decide. Undefined if the pull request has only the bot's own commit. */
export function revisedCommit(record: ProposalRecord, pull: Proposal): CommitId | undefined {
  if (!isRevisable(record) || pull.head === record.commit) return undefined;
  return pull.state === 'merged' ? (pull.mergeCommit ?? pull.head) : pull.head;
}

/** Returns undefined if the edit has to be read again. */
export function summarizeRevision(revision: Revision, commit: CommitId): RevisionSummary | undefined {
  switch (revision.state) {
    case 'unknown':
      return undefined;
    case 'as-planned':
      return { commit };
    case 'refused':
      return {
        commit,
        problem: storedText(sentence(revision.error.problem)),
        ...(revision.error.code === 'manifest-exists' && { isTaken: true }),
      };
    case 'followed': {
      const { view, path, progress } = revision.record;
      const { target, change, properties, file, where, written, notes } = progress;
      return { commit, view, path, shown: { target, change, properties, file, where, written, notes } };
    }
  }
}

/** The progress to show, with the destination that the edit has chosen. */
export function revisedProgress({ progress, revised }: ProposalRecord): ProposalProgress {
  if (revised?.problem !== undefined) return { ...progress, written: undefined };
  return revised?.shown === undefined ? progress : { ...progress, written: undefined, ...revised.shown };
}
