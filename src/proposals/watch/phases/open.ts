/** Checks a proposal whose pull request is open. */

import type { Call } from '../../../core/async/call.ts';
import { RepoPath } from '../../../core/names/git.ts';
import { dayMs } from '../../../core/time.ts';
import type { Proposal } from '../../../ports/git-host.ts';
import { type ApprovalStatus, firstApproval, readApproval, showApproval } from '../../approval.ts';
import type { ProposalRecord, RevisionSummary, StepProgress, StoredProposal } from '../../proposal.ts';
import { findUnapprovedEdit } from '../../revisions/approval.ts';
import { readRevision } from '../../revisions/follow.ts';
import { revisedCommit, revisedProgress, summarizeRevision } from '../../revisions/revision.ts';
import { describeUnapprovedEdit } from '../edit-wording.ts';
import { MergeConflicts } from '../merge-conflicts.ts';
import type { ProposalMessages } from '../messages.ts';
import { freezeBlocking, isDueToExpire, type ProposalWatchOptions } from '../options.ts';
import { rebase } from '../rebase.ts';
import { expiredCard, type OpenStatus, waitingCard } from '../waiting-cards.ts';
import type { EditWatch } from './editing.ts';

/** How long before expiry the card starts to warn about it. */
const expiryNoticeMs = 2 * dayMs;

interface OpenApproval extends Pick<OpenStatus, 'approvalProblem' | 'unapprovedEdit'> {
  readonly approval: StepProgress;
}

/** Names the change in the approval that the requester is notified of, if there is one. */
function eventOf(
  pull: Proposal,
  earlier: StepProgress | undefined,
  { approval, unapprovedEdit }: OpenApproval,
): string | undefined {
  if (unapprovedEdit !== undefined)
    return approval.text === earlier?.text ? undefined : `${pull.head} needs another approval`;
  return approval.state === 'done' && earlier?.state !== 'done' ? `#${pull.number} is approved` : undefined;
}

export class OpenProposals {
  readonly #options: ProposalWatchOptions;
  readonly #messages: ProposalMessages;
  readonly #edits: EditWatch;
  readonly #conflicts: MergeConflicts;

  constructor(options: ProposalWatchOptions, messages: ProposalMessages, edits: EditWatch) {
    this.#options = options;
    this.#messages = messages;
    this.#edits = edits;
    this.#conflicts = new MergeConflicts(options);
  }

  /**
   * Handles expiry and merge conflicts, and updates the approval status and the card. Returns the updated proposal
   * only if a conflict made the bot replace the pull request with a new one.
   */
  async check(stored: StoredProposal, pull: Proposal, call: Call): Promise<StoredProposal | undefined> {
    const { record } = stored;
    if (isDueToExpire(this.#options, record)) {
      await this.#expire(record, pull.number, call);
      return undefined;
    }
    const isExpiring = Date.parse(record.expiresAt) - this.#options.clock.now() <= expiryNoticeMs;
    if (await this.#edits.blockIfExposed(stored, pull, call)) return undefined;
    const conflicts = await this.#conflicts.check(record, pull, call);
    if (conflicts && (await freezeBlocking(this.#options, record)) === undefined) {
      const rebased = await rebase(this.#options, stored, pull, call);
      if (rebased !== undefined) return rebased;
    }
    const revised = await this.#readEdit(record, pull, call);
    const { approval, ...problems } = await this.#updateApproval({ ...record, revised }, pull, call);
    const updated: ProposalRecord = { ...record, progress: { ...record.progress, approval }, revised };
    const card = waitingCard(revisedProgress(updated), {
      revised,
      expires: updated.expiresAt,
      isExpiring,
      conflicts,
      ...problems,
    });
    await this.#messages.show(updated, card, call);
    const event = eventOf(pull, record.progress.approval, { approval, ...problems });
    if (event !== undefined) await this.#messages.reply(record, card, event, call);
    if (JSON.stringify(updated) !== JSON.stringify(record))
      await this.#options.gitops.proposals.change(stored, updated, call);
    return undefined;
  }

  /** Reads each commit that a person pushes only once. The merge commit is read and checked again. */
  async #readEdit(record: ProposalRecord, pull: Proposal, call: Call): Promise<RevisionSummary | undefined> {
    const commit = revisedCommit(record, pull);
    if (commit === undefined) return undefined;
    if (commit === record.revised?.commit) return record.revised;
    return summarizeRevision(await readRevision(this.#options, record, pull, call), commit);
  }

  async #updateApproval(record: ProposalRecord, pull: Proposal, call: Call): Promise<OpenApproval> {
    const { gitHost, gitops } = this.#options;
    if (gitops.approval === 'anybody') return { approval: firstApproval(gitops) };
    const file = RepoPath.parse(record.object.path);
    const source = { proposal: pull, file, requester: record.actor, people: gitops.people };
    const reviewed = await readApproval(gitHost, source, call);
    const { status, unapprovedEdit } = await this.#checkEdit(record, pull, reviewed, call);
    await showApproval(gitHost, pull.head, status, call);
    const text = status.description;
    if (status.state === 'success') return { approval: { state: 'done', text } };
    return {
      approval: { state: 'working', text },
      approvalProblem: status.isUnreviewed ? undefined : text,
      unapprovedEdit,
    };
  }

  /** Sets an approval back to pending if it isn't known to cover the edit. */
  async #checkEdit(
    record: ProposalRecord,
    pull: Proposal,
    approval: ApprovalStatus,
    call: Call,
  ): Promise<{ readonly status: ApprovalStatus } & Pick<OpenStatus, 'unapprovedEdit'>> {
    if (approval.state !== 'success' || revisedCommit(record, pull) === undefined)
      return { status: approval };
    const pending = (description: string): ApprovalStatus => ({ ...approval, state: 'pending', description });
    if (record.revised === undefined)
      return { status: pending('was edited, and the bot can’t read the edit yet') };
    const unapprovedEdit = await findUnapprovedEdit(this.#options, record, { pull, approval }, call);
    return {
      status: unapprovedEdit ? pending(describeUnapprovedEdit(unapprovedEdit)) : approval,
      unapprovedEdit,
    };
  }

  /** Closes the pull request. The next check finds it closed, and ends the proposal. */
  async #expire(record: ProposalRecord, number: number, call: Call): Promise<void> {
    const { gitHost } = this.#options;
    const freeze = await freezeBlocking(this.#options, record);
    if (freeze !== undefined) return this.#messages.show(record, expiredCard(record.progress, freeze), call);
    const text =
      'Closed because it was not merged in time. Run the command again in Slack if you still need this change.';
    await gitHost.comment(number, { mark: 'expired', text }, call);
    await gitHost.closeProposal(number, call);
  }
}
