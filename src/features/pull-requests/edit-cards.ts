/** The cards of a proposal in which a person edits an encrypted file. */

import type { Card } from '../../core/cards/card.ts';
import type { ProposalProgress, ProposalRecord } from '../../workflows/proposals/proposal.ts';
import { describeProposed, describeUndone, proposalCard } from './cards.ts';

type EditDetails = Pick<ProposalRecord, 'branch' | 'edit' | 'progress' | 'object'>;

/** The state of the person's branch. `expires` is in ISO 8601. */
export interface EditStatus {
  readonly expires?: string;
  /** The branch was pushed, and nobody has opened its pull request. */
  readonly isPushed?: boolean;
  /** A problem with the pushed file. */
  readonly problem?: string;
}

/** Shown while a person changes an encrypted file, until they open the pull request. */
export function editCard(record: EditDetails, { expires, isPushed = false, problem }: EditStatus = {}): Card {
  const { progress, edit } = record;
  const card = proposalCard(progress, {
    state: problem === undefined ? 'waiting' : 'warning',
    title: `${describeProposed(progress)}: ${isPushed ? 'open the pull request' : 'waiting for someone to edit the file'}`,
    lines: [
      ...(problem === undefined ? [] : [problem]),
      'Someone who can decrypt the file must make this change:',
      ...editCommands(record).map((code) => [{ code }]),
      [
        'Then open the pull request.',
        ...(expires === undefined ? [] : [' This request expires ', { time: expires }, '.']),
      ],
    ],
  });
  const links = [
    ...(card.links ?? []),
    ...(edit === undefined ? [] : [{ label: 'Open the pull request', url: edit.url }]),
  ];
  return { ...card, links };
}

/**
 * Returns the shell commands with which a person edits the file. They are rebuilt for each card and never stored,
 * because anyone with a signing key could forge stored commands. The branch and file names in them can't contain
 * shell metacharacters.
 */
function editCommands({ branch, edit, object, progress }: EditDetails): readonly string[] {
  return [
    `git fetch origin && git switch -c ${branch} origin/${edit?.base ?? 'main'}`,
    `sops edit ${object.path}`,
    `git commit -m '${describeProposed(progress).replace(/[“”]/g, '')}' ${object.path} && git push -u origin ${branch}`,
  ];
}

/** The final card if no pull request was opened in time. Warnings about exposed values are repeated. */
export function notPushedCard(progress: ProposalProgress): Card {
  return proposalCard(progress, {
    state: progress.notes.length === 0 ? 'info' : 'warning',
    title: describeUndone(progress),
    lines: ['No pull request was opened in time. Run the command again if you still need this change.'],
  });
}
