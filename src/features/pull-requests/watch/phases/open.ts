/** Checks a proposal whose pull request is open. */

import type { Card } from '../../../../core/cards/card.ts';
import { RepoPath } from '../../../../core/names/git.ts';
import type { Proposal } from '../../../../core/ports/git-host.ts';
import { withRequestNotes } from '../../../../core/request-notes.ts';
import { dayMs } from '../../../../core/time.ts';
import type {
  ProposalRecord,
  RevisionSummary,
  StoredProposal,
} from '../../../../workflows/proposals/proposal.ts';
import { type ApprovalStatus, firstApproval, readApproval, showApproval } from '../../approval.ts';
import { withFreshBaselines } from '../../encrypted/baselines.ts';
import type { ProposalPhase } from '../../phase.ts';
import { findUnapprovedEdit } from '../../revisions/approval.ts';
import { readRevision } from '../../revisions/follow.ts';
import { revisedCommit, revisedProgress, summarizeRevision } from '../../revisions/revision.ts';
import { describeUnapprovedEdit } from '../edit-wording.ts';
import { checkKeptValues, warnReviewers } from '../kept-values.ts';
import { freezeBlocking, isDueToExpire } from '../options.ts';
import { rebase } from '../rebase.ts';
import { expiredCard, type OpenStatus, waitingCard } from '../waiting-cards.ts';
import type { PhaseContext } from './context.ts';
import { blockIfExposed } from './editing.ts';

/** How long before expiry the card starts to warn about it. */
const expiryNoticeMs = 2 * dayMs;

type Approval = ProposalRecord['progress']['approval'];

type OpenApproval = Pick<OpenStatus, 'approvalProblem' | 'unapprovedEdit'> & { readonly approval: Approval };

/** Names the change in the approval that the requester is notified of, if there is one. */
function eventOf(pull: Proposal, earlier: Approval, now: Approval): string | undefined {
  if (now?.unapprovedEdit !== undefined)
    return now.unapprovedEdit === earlier?.unapprovedEdit ? undefined : `${pull.head} needs another approval`;
  return now?.state === 'done' && earlier?.state !== 'done' ? `#${pull.number} is approved` : undefined;
}

/**
 * Handles expiry and merge conflicts, and updates the approval status and the card. Returns the updated proposal
 * only if a conflict made the bot replace the pull request with a new one.
 */
export async function followOpenPullRequest(
  context: PhaseContext,
  { pull }: ProposalPhase<'open'>,
): Promise<StoredProposal | undefined> {
  const { stored, gitops, messages, clock, call } = context;
  const { record } = stored;
  if (isDueToExpire(context, record)) {
    await expire(context, record, pull.number);
    return undefined;
  }
  const isExpiring = Date.parse(record.expiresAt) - clock.now() <= expiryNoticeMs;
  if (await blockIfExposed(context, pull)) return undefined;
  const conflicts = await context.conflicts.check(record, pull, call);
  if (conflicts && (await freezeBlocking(context, record)) === undefined) {
    const rebased = await rebase(context, pull);
    if (rebased !== undefined) return rebased;
  }
  const revised = await readEdit(context, record, pull);
  const { approval, ...problems } = await updateApproval(context, { ...record, revised }, pull);
  const encrypted =
    record.encrypted && (await withFreshBaselines({ ...context.ports, clock, call }, record.encrypted));
  const unfit = await checkKeptValues(context, { ...record, revised });
  const updated: ProposalRecord = {
    ...record,
    progress: { ...record.progress, approval, unfit },
    revised,
    encrypted,
  };
  const card = waitingCard(revisedProgress(updated), {
    revised,
    expires: updated.expiresAt,
    isExpiring,
    conflicts,
    ...problems,
  });
  await messages.show(updated, withRequestNotes(card, record.requestNotes), call);
  const warning = await warnReviewers(context, pull.number, updated.progress);
  const event = warning ?? eventOf(pull, record.progress.approval, approval);
  await notify(context, card, event);
  if (JSON.stringify(updated) !== JSON.stringify(record))
    await gitops.proposals.change(stored, updated, call);
  return undefined;
}

async function notify(
  { stored, messages, call }: PhaseContext,
  card: Card,
  event: string | undefined,
): Promise<void> {
  if (event !== undefined) await messages.reply(stored.record, card, event, call);
}

/** Reads each commit that a person pushes only once. The merge commit is read and checked again. */
async function readEdit(
  context: PhaseContext,
  record: ProposalRecord,
  pull: Proposal,
): Promise<RevisionSummary | undefined> {
  const commit = revisedCommit(record, pull);
  if (commit === undefined) return undefined;
  if (commit === record.revised?.commit) return record.revised;
  return summarizeRevision(await readRevision(context, record, pull, context.call), commit);
}

async function updateApproval(
  context: PhaseContext,
  record: ProposalRecord,
  pull: Proposal,
): Promise<OpenApproval> {
  const { gitHost, gitops, call } = context;
  if (gitops.approval === 'anybody') return { approval: firstApproval(gitops, record.actor) };
  const file = RepoPath.parse(record.object.path);
  const source = { proposal: pull, file, requester: record.actor, people: gitops.people };
  const reviewed = await readApproval(gitHost, source, call);
  const { status, unapprovedEdit } = await checkEdit(context, record, pull, reviewed);
  await showApproval(gitHost, pull.head, status, call);
  const text = status.description;
  if (status.state === 'success') return { approval: { state: 'done', text } };
  return {
    approval: { state: 'working', text, unapprovedEdit: unapprovedEdit?.code },
    approvalProblem: status.isUnreviewed ? undefined : text,
    unapprovedEdit,
  };
}

/** Sets an approval back to pending if it isn't known to cover the edit. */
async function checkEdit(
  context: PhaseContext,
  record: ProposalRecord,
  pull: Proposal,
  approval: ApprovalStatus,
): Promise<{ readonly status: ApprovalStatus } & Pick<OpenStatus, 'unapprovedEdit'>> {
  if (approval.state !== 'success' || revisedCommit(record, pull) === undefined) return { status: approval };
  const pending = (description: string): ApprovalStatus => ({ ...approval, state: 'pending', description });
  if (record.revised === undefined)
    return { status: pending('was edited, and the bot can’t read the edit yet') };
  const unapprovedEdit = await findUnapprovedEdit(context, record, { pull, approval }, context.call);
  return {
    status: unapprovedEdit ? pending(describeUnapprovedEdit(unapprovedEdit)) : approval,
    unapprovedEdit,
  };
}

/** Closes the pull request. The next check finds it closed, and ends the proposal. */
async function expire(context: PhaseContext, record: ProposalRecord, number: number): Promise<void> {
  const { gitHost, messages, call } = context;
  const freeze = await freezeBlocking(context, record);
  if (freeze !== undefined) return messages.show(record, expiredCard(record.progress, freeze), call);
  const text =
    'Closed because it was not merged in time. Run the command again if you still need this change.';
  await gitHost.comment(number, { mark: 'expired', text }, call);
  await gitHost.closeProposal(number, call);
}
