/** Says who can approve a pull request, and how. */

import type { Inline } from '../../core/cards/card.ts';
import { slackUserIdPattern } from '../../core/names/names.ts';
import type { ProposalProgress } from './proposal.ts';

type Approvers = Pick<ProposalProgress, 'approvers' | 'needsTwo'>;

/** The subject of a sentence, such as `@ada or @robin`. */
export function nameApprovers({ approvers, needsTwo }: Approvers): readonly Inline[] {
  if (approvers === undefined) return [needsTwo ? 'Two people' : 'Someone other than the requester'];
  if (typeof approvers === 'string')
    return [`${needsTwo ? 'Two members' : 'Another member'} of ${approvers}`];
  const last = approvers.length - 1;
  const people = approvers.flatMap((id, index) => [
    ...(index === 0 ? [] : [index < last ? ', ' : needsTwo ? ' and ' : ' or ']),
    slackUserIdPattern.test(id) ? { person: { id, name: id, surface: 'slack' as const } } : id,
  ]);
  return needsTwo ? [approvers.length === 2 ? 'Both ' : 'Two of ', ...people] : people;
}

/** The only way to approve a pull request after its merge. */
export function approvalComment(head: string): string {
  return `/approve ${head}`;
}

export function lateApprovalLine(progress: Approvers, head: string): readonly Inline[] {
  const { approvers, needsTwo } = progress;
  const hasEnough = !Array.isArray(approvers) || approvers.length >= (needsTwo ? 2 : 1);
  const who = hasEnough
    ? nameApprovers(progress)
    : [`Once git.people lists them, ${needsTwo ? 'two people' : 'someone else'}`];
  return [
    ...who,
    ' can still approve it by commenting on the pull request: ',
    { code: approvalComment(head) },
  ];
}
