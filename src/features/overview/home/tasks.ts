/** Describes the tasks on a user's home page. */

import type { Action, Card, Inline, Link, Text } from '../../../core/cards/card.ts';
import { type ProposalProgress, proposalSubject } from '../../proposals/proposal.ts';

export function reviewTask(
  progress: ProposalProgress,
  does: 'Approve' | 'Merge',
  by: readonly Inline[] = [],
): readonly Task[] {
  const { proposal, change, closed } = progress;
  if (proposal === undefined || closed === true) return [];
  const what = `${changeWords[change]} ${proposalSubject(progress)}`;
  return [
    {
      text: [`${does} pull request #${proposal.number} to ${what}.`, ...by],
      link: { label: `${does} #${proposal.number}`, url: proposal.url },
    },
  ];
}

/** Something that the user can do now. */
export interface Task {
  readonly text: Text;
  readonly action?: Action;
  readonly link?: Link | undefined;
  readonly isUrgent?: true | undefined;
}

/** A card without a title, so that each task's buttons are next to its text. */
export function taskCard({ text, action, link }: Task): Card {
  return { state: 'info', title: '', lines: [text], actions: action && [action], links: link && [link] };
}

export const changeWords = {
  new: 'create',
  add: 'add',
  adopt: 'adopt',
  overlap: 'change',
  remove: 'remove',
  edit: 'change',
} as const;
