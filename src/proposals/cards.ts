import type { Card, Field, Link, Step, Text } from '../core/card.ts';
import { formatWords, sentence } from '../core/card.ts';
import { nameOrCount, plural } from '../core/text.ts';
import { notReviewed } from './approval.ts';
import type { ProposalProgress, StepProgress } from './proposal.ts';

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
export function verbFor({ change, properties }: ProposalProgress, one: string, several: string): string {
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
  return `${changedSubject(progress)} ${verbFor(progress, 'was', 'were')} not ${participles[progress.change]}`;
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

export function pullRequestLinks({ proposal }: ProposalProgress): readonly Link[] {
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

export function namePeople(approvers: ProposalProgress['approvers']): Exclude<Text, string> {
  if (approvers === undefined) return ['Somebody other than who asked'];
  if (typeof approvers === 'string') return [`Somebody else in ${approvers}`];
  const last = approvers.length - 1;
  return approvers.flatMap((id, index) => [
    ...(index === 0 ? [] : [index === last ? ' or ' : ', ']),
    { person: { id, name: id, surface: 'slack' as const } },
  ]);
}

/** What a person runs to remove all that is left of a path; the bot has no right to. `where`: `kv/media/jellyfin`. */
export function destroyCommand(where: string): string {
  const [mount = '', ...path] = where.split('/');
  return `bao kv metadata delete -mount=${mount} ${path.join('/')}`;
}
