/** The parts that all proposal cards share. */

import {
  type Card,
  type Field,
  findShellCommands,
  formatMarkup,
  isShellCommand,
  type Link,
  type Step,
  sentence,
  type Text,
} from '../../core/cards/card.ts';
import { quoted } from '../../core/cards/message.ts';
import { type ShellCommand, shell } from '../../core/cards/shell-command.ts';
import type { VaultPath } from '../../core/names/names.ts';
import { assertPermitted, type Permit } from '../../core/permit.ts';
import { nameKeys, plural } from '../../core/text.ts';
import { notesAfterMerge } from '../../repository/notes.ts';
import { nameApprovers } from '../../workflows/proposals/approval-wording.ts';
import type { ProposalProgress, StepProgress } from '../../workflows/proposals/proposal.ts';

type CardContent = Pick<Card, 'state' | 'title' | 'lines' | 'fields' | 'actions'>;

/** Adds the proposal's steps, notes, details and link to the content of one card. */
export function proposalCard(progress: ProposalProgress, content: CardContent): Card {
  const { merged, closed, notes } = progress;
  const current = merged === undefined && closed !== true ? notes : notesAfterMerge(progress);
  // If the pull request was closed and nothing was written, the notes describe a change that never happened.
  const isVoid = closed === true && progress.written?.state !== 'done';
  const [shown, hidden] = isVoid ? [[], current] : [current, []];
  return {
    ...content,
    lines: [...(content.lines ?? []), ...shown.map(withShellCommands)],
    fields: [...(content.fields ?? []), ...publicKeyFields(progress)],
    steps: proposalSteps(progress),
    details: [
      `In Git: ${progress.file} (${progress.kind}, ${progress.category})`,
      ...(progress.where === undefined ? [] : [`In Vault: ${progress.where}`]),
      ...(progress.reason === undefined ? [] : [`Reason: ${quoted(progress.reason)}`]),
      ...hidden,
    ],
    links: pullRequestLinks(progress),
  };
}

/** A note is stored as text, in which backticks mark a command. */
export function withShellCommands(note: string): Text {
  const parts = findShellCommands(note);
  return parts.some(isShellCommand) ? parts : note;
}

/** Describes the change, so that a removal can't be mistaken for an addition: `Remove media/sonarr`. */
export function describeProposed(progress: ProposalProgress): string {
  const { change, kind, target, properties: keys } = progress;
  const names = nameKeys(keys);
  switch (change) {
    case 'new':
      return `New ${kind === 'Certificate' ? 'certificate' : 'secret'} ${target}`;
    case 'add':
      return `Add ${names} to ${target}`;
    case 'adopt':
      return `Enable rotation of ${names} in ${target}`;
    case 'overlap':
      return `Add a second database user to ${target}`;
    case 'remove':
      return names === '' ? `Remove ${target}` : `Remove ${names} from ${target}`;
    case 'edit':
      return `Change ${changedSubject(progress)}`;
  }
}

/** The subject of a sentence about the change: `media/sonarr`, `api-key in media/jellyfin`. */
export function changedSubject({ change, target, properties: keys }: ProposalProgress): string {
  return change === 'new' || keys.length === 0 ? target : `${nameKeys(keys)} in ${target}`;
}

/** Picks the verb form that agrees with `changedSubject`, such as `is` or `are`. */
export function verbFor(
  { change, properties: keys }: ProposalProgress,
  one: string,
  several: string,
): string {
  return plural(change === 'new' ? 1 : keys.length, one, several);
}

const participles = {
  new: 'added',
  add: 'added',
  adopt: 'linked to the database',
  overlap: 'changed',
  remove: 'removed',
  edit: 'changed',
} as const;

/** `media/sonarr was not removed` */
export function describeUndone(progress: ProposalProgress): string {
  return `${changedSubject(progress)} ${verbFor(progress, 'was', 'were')} not ${participles[progress.change]}`;
}

/** Shows the generated public keys, with a hint on where to install them. */
function publicKeyFields({ keys = [] }: ProposalProgress): readonly Field[] {
  return keys.map(({ name, text, usage }) => ({
    label: `Public key (${name})`,
    value: [{ code: text }, ...(usage === undefined ? [] : [` (this key ${usage})`])],
  }));
}

function proposalSteps(progress: ProposalProgress): readonly Step[] {
  const { proposal, approval, closed } = progress;
  const isAwaited = proposal !== undefined && closed !== true;
  const steps = [
    openStep(progress),
    approval ?? (isAwaited ? waitingStep('approval from a second person') : undefined),
    ...stepsAfterApproval(progress),
  ];
  return steps.flatMap((each) =>
    each === undefined ? [] : [{ state: each.state, text: formatMarkup(each.text) }],
  );
}

/** Formats a step's text as a sentence. */
export function describeStep({ text }: StepProgress): Text {
  return formatMarkup(sentence(text));
}

/**
 * Returns the card's "open a pull request" step. Undefined if the change was already in Git before this request, and
 * so needs no pull request.
 */
function openStep({ proposal, merged }: ProposalProgress): StepProgress | undefined {
  if (proposal !== undefined) return { state: 'done', text: `pull request #${proposal.number} opened` };
  return merged === undefined ? waitingStep('open a pull request') : undefined;
}

function waitingStep(text: string): StepProgress {
  return { state: 'waiting', text };
}

function stepsAfterApproval(progress: ProposalProgress): readonly (StepProgress | undefined)[] {
  const { change, closed, written, merged, applied, live, deleted, target } = progress;
  if (closed === true) return [];
  return [
    merged ?? waitingStep('merge the pull request'),
    written,
    applied ?? waitingStep('deploy to the cluster'),
    live ?? waitingStep(change === 'remove' ? 'verify the removal' : `verify ${target} in the cluster`),
    ...(progress.otherClusters ?? []),
    deleted,
  ];
}

export function pullRequestLinks({ proposal }: ProposalProgress): readonly Link[] {
  return proposal === undefined
    ? []
    : [{ label: `Open pull request #${proposal.number}`, url: proposal.url }];
}

/**
 * Names the approvers. The first version of the message must include them, because Slack doesn't notify people who
 * are mentioned in an edit.
 */
export function approverLines(progress: ProposalProgress): readonly Text[] {
  const { approvers, approval, needsTwo } = progress;
  if (approval?.state === 'skipped') return ['Merging the pull request counts as approval.'];
  if (Array.isArray(approvers) && approvers.length === 0)
    return [
      'No one can approve this pull request, because git.people in the configuration doesn’t list anyone else.',
    ];
  if (Array.isArray(approvers) && approvers.length === 1 && needsTwo)
    return [
      'A request from a terminal needs two approvals, but git.people in the configuration lists only one person. Add a second person there. A request from a Slack user needs only one approval.',
    ];
  const why = needsTwo ? ', because it was requested from a terminal' : '';
  return [
    [...nameApprovers(progress), ` must approve the pull request${why}. After that, it can be merged.`],
  ];
}

/** The command that permanently deletes a path. The bot has no permission to do that. */
export function destroyCommand(mount: string, path: VaultPath, permit: Permit): ShellCommand {
  assertPermitted(permit, `delete ${path}`);
  return shell`bao kv metadata delete -mount=${mount} ${path}`;
}
