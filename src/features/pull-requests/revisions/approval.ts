/**
 * Decides whether an approval also covers an edit of the namespace, mount or path.
 *
 * Threat: a reviewer with a narrow grant edits an admin's pull request to a path that they can't request, and approves
 * their own edit. The value would then be written under the admin's grant.
 */

import type { Call } from '../../../core/async/call.ts';
import type { CommitId } from '../../../core/names/names.ts';
import type { Proposal } from '../../../core/ports/git-host.ts';
import type { ProposalRecord } from '../../../workflows/proposals/proposal.ts';
import type { ApprovalStatus } from '../approval.ts';
import { destinationOf, findEditors } from './editors.ts';
import { type RevisionPorts, readRevision } from './follow.ts';

export interface UnapprovedEdit {
  /** own-edit: every approver pushed an edit. unknown-editor: the bot can't tell who did. */
  readonly code: 'own-edit' | 'unknown-editor';
  readonly pullRequest: number;
  /** The commit that needs another approval, or the requester's confirmation. */
  readonly commit: CommitId;
  readonly canConfirm: boolean;
}

/** Only a Slack user can confirm an edit. A terminal is anonymous, so the editor could be using it. */
export function canConfirmEdit({ actor }: Pick<ProposalRecord, 'actor'>): boolean {
  return actor.surface === 'slack';
}

/**
 * Returns undefined if the destination is as requested, if the requester has confirmed the head commit, or if one
 * approver either didn't push the edit or could have requested its result. `record.revised` must describe the pull
 * request as it is now.
 */
export async function findUnapprovedEdit(
  options: RevisionPorts,
  record: ProposalRecord,
  { pull, approval }: { readonly pull: Proposal; readonly approval: ApprovalStatus },
  call: Call,
): Promise<UnapprovedEdit | undefined> {
  const { fleet } = options.ports;
  const { approvers = [] } = approval;
  const destination = destinationOf(fleet, record, record.revised);
  // Nothing is written for an edit that can't be followed.
  if ([undefined, destinationOf(fleet, record)].includes(destination)) return undefined;
  const canConfirm = canConfirmEdit(record);
  if (canConfirm && record.confirmedEdit === pull.head) return undefined;
  for (const owners of approvers)
    if (await couldAllRequest(options, record, { pull, owners }, call)) return undefined;
  const editors = await findEditors(options, record, pull, call);
  if (editors !== undefined && approvers.some((owners) => !owners.some((id) => editors.has(id))))
    return undefined;
  const code = editors === undefined ? 'unknown-editor' : 'own-edit';
  return { code, pullRequest: pull.number, commit: pull.head, canConfirm };
}

/** Any owner of a shared account may have given its approval, so the edit must pass the grants of each. */
async function couldAllRequest(
  options: RevisionPorts,
  record: ProposalRecord,
  { pull, owners }: { readonly pull: Proposal; readonly owners: readonly string[] },
  call: Call,
): Promise<boolean> {
  for (const id of owners) {
    const actor = { id, name: id, surface: 'slack' as const };
    const { state } = await readRevision(options, { ...record, actor }, pull, call);
    if (state !== 'followed') return false;
  }
  return true;
}
