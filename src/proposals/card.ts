import {
  type Action,
  type Card,
  capitalise,
  type Field,
  formatWords,
  type Link,
  type Step,
  sentence,
  type Text,
} from '../core/card.ts';
import type { PropertyName } from '../core/names.ts';
import { nameOrCount, plural } from '../core/text.ts';
import { type BlockingFreeze, thawCommand, unreadableRemedy } from '../freeze/freeze.ts';
import { describeWritesFirst } from '../permissions/scope.ts';
import { notReviewed } from './approval.ts';
import type { ProposalProgress, ProposalRecord, StepProgress } from './proposal.ts';

type CardContent = Pick<Card, 'state' | 'title' | 'lines' | 'fields' | 'actions'>;

/**
 * The card of a proposal at any moment: the content that is particular to the moment, and the steps that all moments
 * share.
 */
export function proposalCard(progress: ProposalProgress, content: CardContent): Card {
  return {
    ...content,
    lines: [...(content.lines ?? []), ...progress.notes],
    fields: [...(content.fields ?? []), ...publicKeyFields(progress)],
    steps: proposalSteps(progress),
    details: [
      `In Git: ${progress.file} (${progress.kind}, ${progress.category})`,
      ...(progress.where === undefined ? [] : [`In Vault: ${progress.where}`]),
      ...(progress.reason === undefined ? [] : [`Reason: ${progress.reason}`]),
    ],
    links: pullRequestLinks(progress),
  };
}

/** What would happen, so that a removal never reads like an addition: `Remove media/sonarr`. */
export function describeProposed(progress: ProposalProgress): string {
  const { change, kind, target, properties } = progress;
  const names = nameOrCount(properties, 'value');
  switch (change) {
    case 'new':
      return `New ${kind === 'Certificate' ? 'certificate' : 'secret'} ${target}`;
    case 'add':
      return `Add ${names} to ${target}`;
    case 'adopt':
      return `Have the database take ${names} from ${target}`;
    case 'overlap':
      return `Have ${target} log in as one of two database users in turn`;
    case 'remove':
      return names === '' ? `Remove ${target}` : `Remove ${names} from ${target}`;
    case 'edit':
      return `Change ${changedSubject(progress)}`;
  }
}

/** What it is about once it has happened: `media/sonarr`, `api-key of media/jellyfin`. */
export function changedSubject({ change, target, properties }: ProposalProgress): string {
  return change === 'new' || properties.length === 0
    ? target
    : `${nameOrCount(properties, 'value')} of ${target}`;
}

/** The form of a verb that agrees with the subject: `is` or `are`. */
export function agree({ change, properties }: ProposalProgress, one: string, several: string): string {
  return plural(change === 'new' ? 1 : properties.length, one, several);
}

const participles = {
  new: 'added',
  add: 'added',
  adopt: 'adopted',
  overlap: 'changed',
  remove: 'removed',
  edit: 'changed',
} as const;

/** `media/sonarr was not removed` */
export function describeUndone(progress: ProposalProgress): string {
  return `${changedSubject(progress)} ${agree(progress, 'was', 'were')} not ${participles[progress.change]}`;
}

/** Public keys that were generated, and where they belong. */
function publicKeyFields({ keys = [] }: ProposalProgress): readonly Field[] {
  return keys.map(({ name, text, usage }) => ({
    label: `Public key (${name})`,
    value: [{ code: text }, ...(usage === undefined ? [] : [` ${usage}`])],
  }));
}

function proposalSteps(progress: ProposalProgress): readonly Step[] {
  const { proposal, approval, closed } = progress;
  const isAwaited = proposal !== undefined && closed !== true;
  const steps = [
    openStep(progress),
    approval ?? (isAwaited ? waitingStep('approval by somebody else') : undefined),
    ...stepsAfterApproval(progress),
  ];
  return steps.flatMap((each) =>
    each === undefined ? [] : [{ state: each.state, text: formatWords(each.words) }],
  );
}

/** The words of a step as a line. */
export function describeStep({ words }: StepProgress): Text {
  return formatWords(sentence(words));
}

/** Something that was merged before it was requested needs no pull request. */
function openStep({ proposal, merged }: ProposalProgress): StepProgress | undefined {
  if (proposal !== undefined) return { state: 'done', words: `pull request #${proposal.number} opened` };
  return merged === undefined ? waitingStep('open a pull request') : undefined;
}

function waitingStep(words: string): StepProgress {
  return { state: 'waiting', words };
}

function stepsAfterApproval(progress: ProposalProgress): readonly (StepProgress | undefined)[] {
  const { change, closed, written, merged, applied, live, deleted, target } = progress;
  if (closed === true) return [];
  return [
    merged ?? waitingStep('merge'),
    written,
    applied ?? waitingStep('apply with Flux'),
    live ?? waitingStep(change === 'remove' ? 'see it gone' : `see ${target} live`),
    deleted,
  ];
}

function pullRequestLinks({ proposal }: ProposalProgress): readonly Link[] {
  return proposal === undefined
    ? []
    : [{ label: `Open pull request #${proposal.number}`, url: proposal.url }];
}

/** Who can approve it, and from the first moment: Slack notifies only of what a message had when it was posted. */
export function approverLines({ approvers, approval }: ProposalProgress): readonly Text[] {
  if (approval?.state === 'skipped') return ['Merging it approves it.'];
  if (Array.isArray(approvers) && approvers.length === 0)
    return ['Nobody else can approve it: git.people in the configuration names no second person.'];
  const uncounted =
    approval?.state === 'working' && approval.words !== notReviewed ? [`It ${approval.words}.`] : [];
  return [
    [...namePeople(approvers), ' has to approve the pull request; after that, anybody can merge it.'],
    ...uncounted,
  ];
}

function namePeople(approvers: ProposalProgress['approvers']): Exclude<Text, string> {
  if (approvers === undefined) return ['Somebody other than who asked'];
  if (typeof approvers === 'string') return [`Somebody else in ${approvers}`];
  const last = approvers.length - 1;
  return approvers.flatMap((id, index) => [
    ...(index === 0 ? [] : [index === last ? ' or ' : ', ']),
    { person: { id, name: id, surface: 'slack' as const } },
  ]);
}

/** What is known of an open pull request, besides its progress. */
export interface OpenStatus {
  /** When it is closed automatically (ISO 8601). */
  readonly expires?: string;
  readonly isExpiring?: boolean;
  /** What is wrong with what was pushed. */
  readonly problem?: string;
  readonly conflicts?: boolean;
}

/** Shown while a proposal waits on the Git host. */
export function waitingCard(progress: ProposalProgress, status: OpenStatus): Card {
  const { expires, isExpiring = false, problem, conflicts = false } = status;
  const expiry = expires === undefined ? [] : [' If nobody merges it, it is closed ', { time: expires }, '.'];
  const { step, lines } = conflicts ? conflict : nextStep(progress);
  const [first = '', ...rest] = lines;
  return proposalCard(progress, {
    state: problem !== undefined || conflicts || isExpiring ? 'warning' : 'waiting',
    title: `${describeProposed(progress)}: ${step}`,
    lines: [...(problem === undefined ? [] : [problem]), [...[first].flat(), ...expiry], ...rest],
  });
}

/** What it waits for, and what people do about it. */
interface NextStep {
  /** `waits for approval` */
  readonly step: string;
  readonly lines: readonly Text[];
}

const conflict: NextStep = {
  step: 'can’t be merged, it conflicts',
  lines: ['Somebody else has changed the same lines. Resolve the conflict, or close it and ask again.'],
};

function nextStep(progress: ProposalProgress): NextStep {
  const { approval, change } = progress;
  if (approval?.state === 'done') {
    const line = change === 'remove' ? 'Merge it to remove it.' : 'Merge it, and it goes live.';
    return { step: `${approval.words}, can be merged`, lines: [line] };
  }
  const step = approval?.state === 'skipped' ? 'can be merged' : 'waits for approval';
  return { step, lines: approverLines(progress) };
}

/** Why nothing follows a merge. */
export interface MergeProblem {
  /** `not approved` */
  readonly what: string;
  /** What people do about it. */
  readonly next: Text;
  /** Nothing that people do would let it go on. */
  readonly isFinal?: boolean;
}

/** A merge that nobody else has approved; a comment is the only way left. `head`: the commit that was merged. */
export function unapprovedMerge({ approvers }: ProposalProgress, head: string): MergeProblem {
  return {
    what: 'not approved',
    next: [
      ...namePeople(approvers),
      ' can still approve it, by a comment on the pull request: ',
      { code: `/approve ${head}` },
    ],
  };
}

/** Shown while nothing follows a merge. `until`: ISO 8601. */
export function heldMergeCard(progress: ProposalProgress, { what, next }: MergeProblem, until: string): Card {
  return proposalCard(progress, {
    state: 'warning',
    title: `${describeProposed(progress)}: merged, but ${what}`,
    lines: [next, [`${nothingInVault(progress)} until then. It expires `, { time: until }, '.']],
  });
}

function nothingInVault({ change }: ProposalProgress): string {
  return change === 'remove' ? 'Nothing is deleted from Vault' : 'Nothing is written to Vault';
}

/** The message that asks people to do something about it. */
export function heldMergeNotice(progress: ProposalProgress, { what, next }: MergeProblem): Card {
  return {
    state: 'warning',
    title: `${describeProposed(progress)}: merged, but ${what}`,
    lines: [next, 'It goes on by itself then.'],
    links: pullRequestLinks(progress),
  };
}

/** The final card if nobody did, or nobody can. */
export function abandonedMergeCard(
  progress: ProposalProgress,
  { what, next, isFinal = false }: MergeProblem,
): Card {
  return proposalCard(progress, {
    state: 'warning',
    title: `${describeProposed(progress)}: merged, but ${what}${isFinal ? '' : ' in time'}`,
    lines: [abandonedLine(progress, isFinal), ...(isFinal ? [next] : [])],
  });
}

function abandonedLine({ change, where }: ProposalProgress, isFinal: boolean): Text {
  if (change !== 'remove')
    return `Nothing was written to Vault.${isFinal ? '' : ' Revert the merge, and ask again if it is still wanted.'}`;
  if (where === undefined) return 'Nothing was deleted from Vault.';
  return [
    'Nothing was deleted from Vault. If nothing reads it any more, a person can remove it: ',
    { code: destroyCommand(where) },
  ];
}

/**
 * Shown when a proposal was merged or closed while writes are frozen: the next operation has not started. It names no
 * duration, so that it stays the same from one check to the next.
 */
export function frozenProposalCard(progress: ProposalProgress, freeze: BlockingFreeze): Card {
  return proposalCard(progress, {
    state: 'warning',
    title: `${describeProposed(progress)}: ${progress.closed === true ? 'closed' : 'merged'}, waits for the thaw`,
    lines: freezeLines(freeze),
  });
}

/** What is frozen, since when, by whom and why, and what ends the freeze. */
function freezeLines(freeze: BlockingFreeze): readonly Text[] {
  if ('rejected' in freeze) {
    return [
      'The Lease that holds the freezes can’t be read, so everything counts as frozen.',
      formatWords(unreadableRemedy(freeze.rejected)),
    ];
  }
  const { scope } = freeze;
  const why: Text = [
    `${describeWritesFirst(scope)} have been frozen since `,
    { time: freeze.since },
    ' by ',
    { person: freeze.by },
    `: “${freeze.reason}”.`,
  ];
  return [why, ['It goes on by itself after ', { code: `/${thawCommand(scope)}` }, '.']];
}

/** The final card of a proposal that was closed. `expired`: since when (ISO 8601), if nobody merged it in time. */
export function closedCard(progress: ProposalProgress, expired: string | undefined): Card {
  const name = `pull request #${progress.proposal?.number ?? 0}`;
  const why: Text =
    expired === undefined
      ? `${capitalise(name)} was closed without a merge.`
      : [
          `Nobody merged ${name} by `,
          { time: expired },
          ', so it was closed. Ask again if it is still wanted.',
        ];
  return proposalCard(progress, {
    state: 'info',
    title: describeUndone(progress),
    lines: [why, ...closedLines(progress)],
  });
}

function closedLines({ change, category }: ProposalProgress): readonly string[] {
  if (change === 'edit') return ['Its branch is left to whoever pushed it.'];
  return change === 'new' && category === 'bootstrap'
    ? ['Its encrypted text stays in what the Git host keeps of the pull request.']
    : [];
}

/** Shown when nobody merged a proposal in time and writes are frozen: it is not closed yet. */
export function expiredCard(progress: ProposalProgress, freeze: BlockingFreeze): Card {
  return proposalCard(progress, {
    state: 'warning',
    title: `${describeProposed(progress)}: expired, waits for the thaw`,
    lines: ['Nobody merged it in time, so it will be closed.', ...freezeLines(freeze)],
  });
}

/** Shown after the merge, while there is no ExternalSecret yet that a value could be entered for. */
export function awaitingDeployerCard(progress: ProposalProgress, deployer: string): Card {
  return proposalCard(progress, {
    state: 'info',
    title: `${describeProposed(progress)}: merged, waits for ${deployer}`,
    lines: ['As soon as the cluster has it, you are asked for the value that only you have.'],
  });
}

/** Shown after the merge, while Vault is sealed or away. */
export function awaitingVaultCard(progress: ProposalProgress, problem: string): Card {
  return proposalCard(progress, {
    state: 'warning',
    title: `${describeProposed(progress)}: merged, waits for Vault`,
    lines: [formatWords(`${sentence(problem)} It goes on by itself as soon as Vault answers.`)],
  });
}

/** Shown after the merge, while values are missing that only a person has. `until`: ISO 8601. */
export function awaitingValuesCard(
  progress: ProposalProgress,
  missing: readonly PropertyName[],
  until: string,
): Card {
  const written = {
    state: 'working' as const,
    words: `waits for ${missing.join(', ')}, which a person has`.slice(0, 500),
  };
  return proposalCard(
    { ...progress, written },
    {
      state: 'waiting',
      title: `${nameOrCount(missing, 'value')} of ${progress.target} ${plural(missing.length, 'needs its value', 'need their values')}`,
      lines: [
        [
          `Enter ${plural(missing.length, 'it', 'them')} with `,
          { code: setValuesCommand(progress, missing) },
          ' by ',
          { time: until },
          '. Until then, what apps have stays as it was.',
        ],
      ],
      actions: [setValuesAction(progress, missing)],
    },
  );
}

/** `/secret set media/jellyfin smtp-password` */
function setValuesCommand(progress: ProposalProgress, missing: readonly string[]): string {
  return `/${setValuesAction(progress, missing).command}`;
}

export function setValuesAction({ target }: ProposalProgress, missing: readonly string[]): Action {
  return {
    label: plural(missing.length, 'Enter the value', 'Enter the values'),
    command: `secret set ${target} ${missing.join(' ')}`,
    style: 'primary',
  };
}

/** The message that asks a person for the missing values. */
export function valuesNeededCard(progress: ProposalProgress, missing: readonly PropertyName[]): Card {
  return {
    state: 'waiting',
    title: `Now enter ${nameOrCount(missing, 'value')} of ${progress.target}`,
    lines: [
      [
        `The pull request was merged. Never type ${plural(missing.length, 'the value', 'a value')} in Slack: `,
        { code: setValuesCommand(progress, missing) },
        ' shows where to enter it.',
      ],
    ],
    actions: [setValuesAction(progress, missing)],
  };
}

type EditDetails = Pick<ProposalRecord, 'branch' | 'edit' | 'progress'> & {
  readonly object: { readonly path: string };
};

/** What is known about the branch, and until when it is waited for (ISO 8601). */
export interface EditStatus {
  readonly expires?: string;
  /** The branch was pushed, and nobody has opened its pull request. */
  readonly isPushed?: boolean;
  /** What is wrong with what was pushed. */
  readonly problem?: string;
}

/** Shown while a person changes an encrypted file, until they open the pull request. */
export function editCard(record: EditDetails, { expires, isPushed = false, problem }: EditStatus = {}): Card {
  const { progress, edit } = record;
  const card = proposalCard(progress, {
    state: problem === undefined ? 'waiting' : 'warning',
    title: `${describeProposed(progress)}: ${isPushed ? 'open the pull request' : 'edit it with sops'}`,
    lines: [
      ...(problem === undefined ? [] : [problem]),
      'Only somebody who can decrypt the file can change it:',
      ...editCommands(record).map((code) => [{ code }]),
      [
        'Then open the pull request.',
        ...(expires === undefined ? [] : [' This expires ', { time: expires }, '.']),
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
 * Built when the card is shown: whoever has a signing key could have forged stored commands. Names hold nothing that
 * a shell interprets.
 */
function editCommands({ branch, edit, object, progress }: EditDetails): readonly string[] {
  return [
    `git fetch origin && git switch -c ${branch} origin/${edit?.base ?? 'main'}`,
    `sops edit ${object.path}`,
    `git commit -m '${describeProposed(progress)}' ${object.path} && git push -u origin ${branch}`,
  ];
}

/** The final card if no pull request was opened in time. Warnings about exposed values are repeated. */
export function notPushedCard(progress: ProposalProgress): Card {
  return proposalCard(progress, {
    state: progress.notes.length === 0 ? 'info' : 'warning',
    title: describeUndone(progress),
    lines: ['Nobody opened a pull request in time. Ask again if it is still wanted.'],
  });
}

/** What a person runs to remove all that is left of a path; the bot has no right to. `where`: `kv/media/jellyfin`. */
export function destroyCommand(where: string): string {
  const [mount = '', ...path] = where.split('/');
  return `bao kv metadata delete -mount=${mount} ${path.join('/')}`;
}
