/** The cards of a merged proposal that is not being applied yet. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Action, type Card, formatMarkup, sentence, type Text } from '../../../core/cards/card.ts';
import { adviceLine } from '../../../core/cards/error-card.ts';
import { commandExample } from '../../../core/cards/message.ts';
import type { ShellCommand } from '../../../core/cards/shell-command.ts';
import type { CommitId, KeyName } from '../../../core/names/names.ts';
import type { ApplyDelay } from '../../../core/ports/deployer.ts';
import { listKeys, nameKeys, plural } from '../../../core/text.ts';
import { lateApprovalLine } from '../../../workflows/proposals/approval-wording.ts';
import {
  type ProposalProgress,
  progressStep,
  type RevisionSummary,
} from '../../../workflows/proposals/proposal.ts';
import { describeProposed, describeStep, proposalCard, pullRequestLinks } from '../cards.ts';
import type { UnapprovedEdit } from '../revisions/approval.ts';
import type { Revision } from '../revisions/revision.ts';
import { unfitLines } from '../unfit-values.ts';
import { confirmActions, describeUnapprovedEdit, destinationLines, editAdvice } from './edit-wording.ts';

/**
 * The reason why the bot doesn't act on a merged pull request, such as a missing approval. Such a merge is called
 * "held".
 */
export interface MergeProblem {
  /** Completes "merged, but …": `not approved`. */
  readonly what: string;
  /** How people can fix the problem. */
  readonly next: Text;
  readonly actions?: readonly Action[];
  /** The commit that anyone's approval would release. */
  readonly unapproved?: CommitId;
  /** Whether the problem can't be fixed. */
  readonly isFinal?: boolean;
}

/**
 * Describes a merge that lacks approval, and asks for an `/approve` comment, which is the only way to approve after a
 * merge. `head` is the commit that was merged.
 */
export function unapprovedMerge(progress: ProposalProgress, head: CommitId): MergeProblem {
  return { what: 'not approved', next: lateApprovalLine(progress, head), unapproved: head };
}

export function unapprovedEditMerge(
  edit: UnapprovedEdit,
  revised: RevisionSummary | undefined,
): MergeProblem {
  const why = [...destinationLines(revised), `It ${describeUnapprovedEdit(edit)}. `].join(' ');
  return {
    what: 'the edit is not approved',
    next: [why, ...editAdvice(edit, true)],
    actions: confirmActions(edit),
  };
}

export function revertedMerge(base: string): MergeProblem {
  return {
    what: `the change is no longer in ${base}`,
    next: 'Someone reverted it. Run the command again if you still need this change.',
    isFinal: true,
  };
}

/** Describes an edit that the bot can't follow, or can't read yet. Undefined for any other. */
export function unfollowedEdit(
  revision: Revision | undefined,
  { target }: ProposalProgress,
): MergeProblem | undefined {
  if (revision === undefined || !('error' in revision)) return undefined;
  const { error, state } = revision;
  const why = [...formatMarkup(sentence(error.problem)), ' '];
  if (state === 'unknown') return { what: 'not checked', next: [...why, 'Chatelaine will try again.'] };
  // The edit is clear, and is read again once someone has corrected the policy.
  if (error.code === 'vault-denied')
    return { what: 'Vault denies Chatelaine access', next: [...why, ...adviceLine(error)] };
  const status = formatMarkup(
    `Once the ExternalSecret is in the cluster, ${commandExample('secret status', { target })} shows which values it lacks, and offers to generate or enter them.`,
  );
  return {
    what: 'Chatelaine can’t follow the edit',
    next: [...why, ...(error.code === 'not-permitted' ? adviceLine(error) : status)],
    isFinal: true,
  };
}

/** Shown while a merge is held. `until` is in ISO 8601. */
export function heldMergeCard(
  progress: ProposalProgress,
  { what, next, actions }: MergeProblem,
  until: string,
): Card {
  return proposalCard(progress, {
    state: 'warning',
    title: `${describeProposed(progress)}: merged, but ${what}`,
    lines: [
      next,
      [`${nothingInVault(progress)} in the meantime. This request expires `, { time: until }, '.'],
    ],
    ...(actions && { actions }),
  });
}

function nothingInVault({ change }: ProposalProgress): string {
  return change === 'remove' ? 'Nothing will be deleted from Vault' : 'Nothing will be written to Vault';
}

/** A separate message that asks people to fix the problem. */
export function heldMergeNotice(progress: ProposalProgress, { what, next }: MergeProblem): Card {
  return {
    state: 'warning',
    title: `${describeProposed(progress)}: merged, but ${what}`,
    lines: [next, 'After that, Chatelaine will continue automatically.'],
    links: pullRequestLinks(progress),
  };
}

/** Replaces `heldMergeNotice` once nobody has to act on it. */
export function endedHoldNotice(progress: ProposalProgress, outcome: 'released' | 'abandoned'): Card {
  return {
    state: 'info',
    title: `${describeProposed(progress)}: ${outcome === 'released' ? 'no longer on hold' : 'the request has ended'}`,
    lines: [
      ...(outcome === 'released' && progress.approval?.state === 'done'
        ? [describeStep(progress.approval)]
        : []),
      'The result is in the request’s own message.',
    ],
    links: pullRequestLinks(progress),
  };
}

/** The final card if the problem wasn't fixed in time, or can't be fixed. */
export function abandonedMergeCard(
  progress: ProposalProgress,
  { what, next, isFinal = false }: MergeProblem,
  destroy: ShellCommand | undefined,
): Card {
  return proposalCard(progress, {
    state: 'warning',
    title: `${describeProposed(progress)}: merged, but ${what}${isFinal ? '' : ' in time'}`,
    lines: [abandonedLine(progress, isFinal, destroy), ...(isFinal ? [next] : [])],
  });
}

function abandonedLine(
  { change }: ProposalProgress,
  isFinal: boolean,
  destroy: ShellCommand | undefined,
): Text {
  if (change !== 'remove')
    return `Nothing was written to Vault.${isFinal ? '' : ' Revert the merge, then run the command again if you still need this change.'}`;
  if (destroy === undefined) return 'Nothing was deleted from Vault.';
  return [
    'Nothing was deleted from Vault. If nothing uses the value any more, you can delete it permanently: ',
    destroy,
  ];
}

/**
 * Shown after the merge until the ExternalSecret is in the cluster, because nobody can enter its values before that.
 * `delay` says why it hasn't been applied yet, if that is known.
 */
export function awaitingDeployerCard(progress: ProposalProgress, deployer: string, delay?: ApplyDelay): Card {
  const needsPerson = delay?.needsPerson === true;
  return proposalCard(progress, {
    state: needsPerson ? 'waiting' : 'info',
    title: `${describeProposed(progress)}: merged, ${needsPerson ? 'but not applied yet' : `waiting for ${deployer}`}`,
    lines: [
      ...(delay === undefined ? [] : [formatMarkup(sentence(delay.what))]),
      'You will be asked to enter the value once the change reaches the cluster.',
    ],
  });
}

/** Shown while Vault is sealed or unreachable. */
export function awaitingVaultCard(progress: ProposalProgress, problem: string): Card {
  return proposalCard(progress, {
    state: 'warning',
    title: `${describeProposed(progress)}: merged, waiting for Vault`,
    lines: [formatMarkup(`${sentence(problem)} Chatelaine will continue as soon as Vault is available.`)],
  });
}

/** Shown until a person has entered the missing values. `until` is in ISO 8601. */
export function awaitingValuesCard(
  progress: ProposalProgress,
  missing: readonly KeyName[],
  until: string,
): Card {
  const added = addedKeysAmong(progress, missing);
  const verb = added.length === 0 ? 'enter' : 'provide';
  const written = progressStep('working', `waiting for someone to ${verb} ${missing.join(', ')}`);
  return proposalCard(
    { ...progress, written },
    {
      state: 'waiting',
      title: `${progress.target} needs ${plural(missing.length, 'a value', 'values')} for ${nameKeys(missing, 'key')}`,
      lines: [
        ...unfitLines(progress),
        ...addedKeyLines(progress, added),
        [
          `Enter ${plural(missing.length, 'it', 'them')} with `,
          setValuesAction(progress, missing).command,
          ' by ',
          { time: until },
          '. Running apps aren’t affected in the meantime.',
        ],
      ],
      actions: [
        ...(added.length === 0 ? [] : [generateAction(progress, added)]),
        setValuesAction(progress, missing),
      ],
    },
  );
}

function addedKeysAmong({ revision }: ProposalProgress, missing: readonly KeyName[]): readonly KeyName[] {
  return missing.filter((key) => revision?.addedKeys.includes(key));
}

function generateAction({ target }: ProposalProgress, keys: readonly KeyName[]): Action {
  return {
    label: plural(keys.length, 'Generate a value', 'Generate values'),
    command: botCommand('secret new', { target, properties: keys }),
  };
}

function addedKeyLines(progress: ProposalProgress, added: readonly KeyName[]): readonly Text[] {
  if (added.length === 0) return [];
  const them = plural(added.length, 'it', 'them');
  return [
    [
      `${listKeys(added)} ${plural(added.length, 'was', 'were')} added during the review. To generate ${them} instead of entering ${them}, run `,
      generateAction(progress, added).command,
    ],
  ];
}

export function setValuesAction({ target }: ProposalProgress, missing: readonly string[]): Action {
  return {
    label: plural(missing.length, 'Enter the value', 'Enter the values'),
    command: botCommand('secret set', { target, properties: missing }),
    style: 'primary',
  };
}

/** For a request from a terminal, which has no message that anyone follows. It names no Vault path. */
export function valuesNeededComment(progress: ProposalProgress, missing: readonly KeyName[]): string {
  const { line } = setValuesAction(progress, missing).command;
  return `This change is waiting for ${plural(missing.length, 'a value', 'values')}. Run \`chatelaine ${line}\`. Never post a value here.`;
}

/** Notifies the requester in the thread. It is never updated, so the status and the button are on the main message. */
export function valuesNeededCard(progress: ProposalProgress, missing: readonly KeyName[]): Card {
  return {
    state: 'info',
    title: `Enter the ${plural(missing.length, 'value', 'values')} for ${nameKeys(missing, 'key')} in ${progress.target}`,
    lines: [
      [
        'The pull request was merged. Run ',
        setValuesAction(progress, missing).command,
        ' and follow the instructions. Never type a secret value in a chat.',
      ],
      ...addedKeyLines(progress, addedKeysAmong(progress, missing)),
    ],
  };
}
