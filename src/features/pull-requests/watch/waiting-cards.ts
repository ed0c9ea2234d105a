/** The cards of a proposal that is waiting, or that was closed while it waited. */

import { type Action, type Card, capitalise, formatMarkup, type Text } from '../../../core/cards/card.ts';
import { adviceLine } from '../../../core/cards/error-card.ts';
import { quoted } from '../../../core/cards/message.ts';
import type { ChatelaineError } from '../../../core/errors.ts';
import { describeWritesFirst } from '../../../engine/permissions/freeze-scope.ts';
import { thawCommand, unreadableRemedy } from '../../../workflows/freeze/frozen-error.ts';
import type { BlockingFreeze } from '../../../workflows/freeze/state.ts';
import {
  namePullRequest,
  type ProposalProgress,
  type RevisionSummary,
} from '../../../workflows/proposals/proposal.ts';
import { approverLines, describeProposed, describeUndone, proposalCard } from '../cards.ts';
import type { UnapprovedEdit } from '../revisions/approval.ts';
import { describeNeed, replaceLine, unfitLines } from '../unfit-values.ts';
import { confirmActions, destinationLines, editAdvice } from './edit-wording.ts';

/** The state of an open pull request. */
export interface OpenStatus {
  /** When the pull request will be closed automatically (ISO 8601). */
  readonly expires?: string;
  readonly isExpiring?: boolean;
  /** A problem with the pushed file. */
  readonly problem?: string;
  /** What `problem` means for people. It replaces the usual next step. */
  readonly heldStep?: string;
  readonly revised?: RevisionSummary | undefined;
  readonly conflicts?: boolean;
  /** Why the reviews so far are not enough, in the words of the commit status. */
  readonly approvalProblem?: string | undefined;
  readonly unapprovedEdit?: UnapprovedEdit | undefined;
}

/** Shown while a proposal waits on the Git host. */
export function waitingCard(progress: ProposalProgress, status: OpenStatus): Card {
  const { expires, isExpiring = false, revised, conflicts = false } = status;
  const problem = problemOf(status);
  const expiry =
    expires === undefined ? [] : [' If it isn’t merged by ', { time: expires }, ', it will be closed.'];
  const { step, lines, ...buttons } = conflicts ? conflictOf(progress) : nextStep(progress, status);
  const [first = '', ...rest] = lines;
  return proposalCard(progress, {
    state: [problem, progress.unfit, conflicts, isExpiring].some(Boolean) ? 'warning' : 'waiting',
    title: `${describeProposed(progress)}: ${step}`,
    lines: [
      ...(problem === undefined ? [] : [problem]),
      ...unfitLines(progress),
      ...(lines.length + expiry.length === 0 ? [] : [[...[first].flat(), ...expiry]]),
      ...rest,
      ...destinationLines(revised),
    ],
    ...buttons,
  });
}

function problemOf({ problem, revised }: OpenStatus): string | undefined {
  if (problem !== undefined) return problem;
  return (
    revised?.problem &&
    `The pull request was edited. If you merge it now, no values will be written. ${revised.problem}`
  );
}

/** The step that a proposal is waiting for, with instructions. */
interface NextStep {
  /** `waiting for approval` */
  readonly step: string;
  readonly lines: readonly Text[];
  readonly actions?: readonly Action[];
}

/** Threat: someone combines two versions of a SOPS file by hand. Its MAC then fails, and nobody can decrypt it. */
function conflictOf({ change }: ProposalProgress): NextStep {
  const advice =
    change === 'edit'
      ? 'Someone else changed the encrypted file, and two versions of it can’t be combined. Close the pull request, and run the command again.'
      : 'Someone else changed the same lines. Resolve the conflict, or close the pull request and run the command again.';
  return { step: 'blocked by a merge conflict', lines: [advice] };
}

const unfollowed: NextStep = {
  step: 'Chatelaine can’t follow the edit',
  lines: ['Correct the edit, or close the pull request.'],
};

function replaceFirst(progress: ProposalProgress): NextStep {
  const advice =
    progress.change === 'add'
      ? [replaceLine(progress, ' before you merge')]
      : [formatMarkup('To get new values, close it, and run the command again with a free `--path`.')];
  return { step: describeNeed(progress), lines: ['Don’t merge the pull request as it is.', ...advice] };
}

function nextStep(progress: ProposalProgress, status: OpenStatus): NextStep {
  if (status.heldStep !== undefined) return { step: status.heldStep, lines: [] };
  if (status.revised?.problem !== undefined) return unfollowed;
  return progress.unfit === undefined ? reviewStep(progress, status) : replaceFirst(progress);
}

function reviewStep(progress: ProposalProgress, status: OpenStatus): NextStep {
  const { approvalProblem, unapprovedEdit } = status;
  const { approval, change } = progress;
  if (approval?.state === 'done') {
    const line =
      change === 'remove'
        ? 'Merge the pull request to start the removal.'
        : 'Merge the pull request to apply the change.';
    return { step: `${approval.text}, ready to merge`, lines: [line] };
  }
  const problemLines = approvalProblem === undefined ? [] : [`The pull request ${approvalProblem}.`];
  if (unapprovedEdit !== undefined)
    return {
      step: 'waiting for approval of the edit',
      lines: [...problemLines, editAdvice(unapprovedEdit, false)],
      actions: confirmActions(unapprovedEdit),
    };
  const step = approval?.state === 'skipped' ? 'ready to merge' : 'waiting for approval';
  return {
    step,
    lines: [...approverLines(progress), ...problemLines],
  };
}

/**
 * Shown if a pull request was merged or closed during a freeze. The card shows no duration, so that it doesn't change
 * between checks.
 */
export function frozenProposalCard(progress: ProposalProgress, freeze: BlockingFreeze): Card {
  return proposalCard(progress, {
    state: 'warning',
    title: `${describeProposed(progress)}: ${progress.closed === true ? 'closed' : 'merged'}, waiting for the freeze to be lifted`,
    lines: freezeLines(freeze),
  });
}

export function dataLostCard(progress: ProposalProgress, error: ChatelaineError): Card {
  return proposalCard(progress, {
    state: 'warning',
    title: `${describeProposed(progress)}: merged, but on hold because ${error.problem}`,
    lines: [adviceLine(error), 'Chatelaine will then continue.'],
  });
}

/** Describes the freeze, and how to lift it. */
function freezeLines(freeze: BlockingFreeze): readonly Text[] {
  if ('rejected' in freeze) {
    return [
      'Chatelaine can’t read the stored list of freezes, so it is blocking all changes as a precaution.',
      formatMarkup(unreadableRemedy(freeze.rejected)),
    ];
  }
  const { scope } = freeze;
  const why: Text = [
    `${describeWritesFirst(scope)} have been frozen by `,
    { person: freeze.by },
    ' since ',
    { time: freeze.since },
    `. Reason: ${quoted(freeze.reason)}.`,
  ];
  return [why, ['Chatelaine will continue after someone runs ', thawCommand(scope), '.']];
}

/** The final card of a closed proposal. `expired` is the expiry time (ISO 8601), if nobody merged it in time. */
export function closedCard(
  progress: ProposalProgress,
  expired: string | undefined,
  isPersonsBranch = false,
): Card {
  const name = namePullRequest(progress);
  const why: Text =
    expired === undefined
      ? `${capitalise(name)} was closed without being merged. Run the command again if you still need this change.`
      : [
          `Nobody merged ${name} by `,
          { time: expired },
          ', so it was closed. Run the command again if you still need this change.',
        ];
  return proposalCard(progress, {
    state: 'info',
    title: describeUndone(progress),
    lines: [why, ...(isPersonsBranch ? ['The branch was not deleted.'] : closedLines(progress))],
  });
}

function closedLines({ change, category }: ProposalProgress): readonly string[] {
  return change !== 'remove' && category === 'bootstrap'
    ? ['The encrypted file is still visible in the closed pull request.']
    : [];
}

/** Shown if a proposal expires during a freeze, which keeps the bot from closing it. */
export function expiredCard(progress: ProposalProgress, freeze: BlockingFreeze): Card {
  return proposalCard(progress, {
    state: 'warning',
    title: `${describeProposed(progress)}: expired, waiting for the freeze to be lifted`,
    lines: ['The pull request was not merged in time, so it will be closed.', ...freezeLines(freeze)],
  });
}
