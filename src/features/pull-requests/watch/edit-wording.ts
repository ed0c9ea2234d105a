/** The wording for an edited pull request on the cards of a waiting proposal. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Text } from '../../../core/cards/card.ts';
import { listKeys } from '../../../core/text.ts';
import { approvalComment } from '../../../workflows/proposals/approval-wording.ts';
import type { RevisionSummary } from '../../../workflows/proposals/proposal.ts';
import type { UnapprovedEdit } from '../revisions/approval.ts';

const reasons: Record<UnapprovedEdit['code'], string> = {
  'own-edit': 'the approver pushed the edit, and their grants don’t cover it',
  'unknown-editor': 'the bot can’t tell who pushed the edit, and the approver’s grants don’t cover it',
};

/** The text of the approval step and the commit status. It completes "The pull request …". */
export function describeUnapprovedEdit({ code }: UnapprovedEdit): string {
  return `needs another approval, because ${reasons[code]}`;
}

export function destinationLines(revised: RevisionSummary | undefined): readonly string[] {
  if (revised?.shown === undefined) return [];
  const { target, properties: keys, where } = revised.shown;
  return [`The pull request was edited. ${target} will read ${listKeys(keys)} from ${where}.`];
}

export function confirmActions({ pullRequest, commit, canConfirm }: UnapprovedEdit): readonly Action[] {
  const command = botCommand('secret accept', { pullRequest, commit });
  return canConfirm ? [{ label: 'Confirm the edit', command }] : [];
}

/** Says who can approve the edit, and how. */
export function editAdvice(edit: UnapprovedEdit, isMerged: boolean): Exclude<Text, string> {
  const who =
    edit.code === 'own-edit'
      ? 'Someone who didn’t push the edit, or whose grants cover it,'
      : 'Someone whose grants cover the edit';
  return [
    `${who} must approve it`,
    ...(isMerged ? [' by commenting ', { code: approvalComment(edit.commit) }] : []),
    '.',
    ...confirmActions(edit).flatMap(({ command }) => [' The requester can also confirm it: ', command]),
  ];
}
