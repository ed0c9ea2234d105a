/**
 * The wording for old records. Everything is a plain string, so that text from a forged record can't become a mention
 * or a link in Slack or a terminal.
 */

import type { Actor } from '../../core/names/names.ts';
import type { Proposal } from '../../core/ports/git-host.ts';
import { describeWrites } from '../../engine/permissions/freeze-scope.ts';
import { describeValueSources } from '../../keys/values/sources.ts';
import { confirmationTexts } from '../../workflows/health/confirmations.ts';
import type { ProposalRecord } from '../../workflows/proposals/proposal.ts';
import type { OldJournal, OldProposal } from './old-formats.ts';
import type { OldContent, OldLease } from './old-leases.ts';

/** Summarises a record in one sentence, without a full stop. */
export function summarise(record: OldContent): string {
  switch (record.kind) {
    case 'freeze': {
      const { scope, by, since, reason } = record.freeze;
      return `Freeze of ${describeWrites(scope)}, set by ${describeActor(by)} at ${since}: “${reason}”`;
    }
    case 'confirmation': {
      const { item, by, at, note } = record.confirmation;
      const quoted = note === undefined ? '' : `: “${note}”`;
      return `Confirmation of “${confirmationTexts[item].title}” by ${describeActor(by)} at ${at}${quoted}`;
    }
    case 'proposal':
      return summariseProposal(record.proposal);
    case 'deleted-path': {
      const { target, path, version, until } = record.deletedPath;
      return `Reminder for the removed secret ${target}: destroy the Vault path ${path} (version ${version}) after ${until}`;
    }
    case 'operation': {
      const { kind, actor, startedAt } = record.journal;
      const what = [operations.get(kind)?.noun ?? 'operation', targetOf(record.journal)].filter(Boolean);
      return `Unfinished ${what.join(' of ')}, started by ${describeActor(actor)} at ${startedAt}`;
    }
    case 'invalid':
      return 'Record in an unrecognised format';
  }
}

function describeActor({ id, name }: Actor): string {
  return `${name} (${id})`;
}

const proposalVerbs = { new: 'create', add: 'add keys to', remove: 'remove', edit: 'edit' } as const;

function summariseProposal({ story, branch, actor }: OldProposal): string {
  const subject =
    story.proposal === undefined ? `Branch ${branch}` : `Pull request #${story.proposal.number}`;
  const isPartial = story.change === 'remove' && story.properties.length > 0;
  const verb = isPartial ? 'remove keys from' : proposalVerbs[story.change];
  return `${subject} to ${verb} ${story.target}, requested by ${describeActor(actor)}`;
}

/**
 * Returns the lines to show under a record's summary: its remaining fields, and what signing or deleting it does. The
 * fields of a proposal are listed by `describeConvertedProposal` instead.
 */
export function describeDetails(
  record: OldContent,
  { lease, hasSignedFreezes }: OldLease,
): readonly string[] {
  switch (record.kind) {
    case 'freeze':
      return hasSignedFreezes
        ? ['This freeze was lifted after the upgrade. If you sign the record, the freeze takes effect again.']
        : ['Sign the record to keep this freeze, or delete it to lift the freeze.'];
    case 'confirmation':
      return [`It claims that ${confirmationTexts[record.confirmation.item].claim}.`];
    case 'proposal':
      return [
        'If you delete the record, close the pull request too: the bot will no longer check its approval.',
      ];
    case 'deleted-path': {
      const { actor, at, requestId, replyTo } = record.deletedPath;
      return [
        `Removed by ${describeActor(actor)} at ${at} (request ${requestId}). The reminder goes to ${describePlace(replyTo)}.`,
        'Neither choice changes anything in Vault.',
      ];
    }
    case 'operation':
      return describeOperation(record.journal);
    case 'invalid':
      return [`Inspect the annotations of the Lease ${lease.name} before you delete it.`];
  }
}

function describePlace(place: Readonly<Record<string, string>>): string {
  return Object.entries(place)
    .map((entry) => entry.join(' '))
    .join(', ');
}

/**
 * Lists every stored field of the record to be signed, except fields in the summary and fields taken from the
 * configuration.
 */
export function describeConvertedProposal(
  record: ProposalRecord,
  state?: Proposal['state'],
): readonly string[] {
  const { progress, object, messageRef } = record;
  const fields: readonly (readonly [string, string | undefined])[] = [
    ['Pull request', progress.proposal && `${progress.proposal.url} (${state})`],
    ['Branch', record.branch],
    ['File', `${object.path} (${object.kind}, ${progress.category})`],
    ['Vault path', progress.where],
    ['Keys', progress.properties.join(', ')],
    ['Reason', progress.reason],
    ...progress.notes.map((note) => ['Note', note] as const),
    ...(progress.keys ?? []).map(({ name, text }) => ['Public key', `${name}: ${text}`] as const),
    ['Requested', `${record.openedAt} (request ${record.requestId}, ${describePlace(record.replyTo)})`],
    ['Message', messageRef && describePlace(messageRef)],
    ['Expires', record.expiresAt],
    ...effectsOnVault(record).map((effect) => ['After approval', effect] as const),
  ];
  return fields.flatMap(([label, value = '']) => (value === '' ? [] : [`${`${label}:`.padEnd(16)}${value}`]));
}

function effectsOnVault({ progress, sources }: ProposalRecord): readonly string[] {
  if (progress.change === 'remove' && progress.where !== undefined)
    return [`delete all versions of ${progress.where}`];
  if (sources.length === 0) return ['no value is written to Vault'];
  return sources.flatMap((source) => {
    const comment = source.by === 'pair' ? `, comment ${source.recipe.comment}` : '';
    return describeValueSources([source]).map(({ key, made }) => `write ${key}: ${made}${comment}`);
  });
}

interface OperationWords {
  readonly noun: string;
  readonly howToFinish: (target: string) => string;
}

function finishWrite(target: string): string {
  return `Run \`chatelaine secret sync ${target}\` to deliver the latest version to its workloads.`;
}

function checkPullRequest(): string {
  return 'Look for its pull request on the Git host. If the bot isn’t tracking that pull request, close it and request the change again.';
}

/** The wording for each kind of journal. */
const operations: ReadonlyMap<string, OperationWords> = new Map<string, OperationWords>([
  ['rotate', { noun: 'rotation', howToFinish: finishWrite }],
  ['set', { noun: 'value change', howToFinish: finishWrite }],
  ['set-by-hand', { noun: 'value change', howToFinish: finishWrite }],
  ['sync', { noun: 'sync', howToFinish: finishWrite }],
  [
    'renew',
    {
      noun: 'certificate renewal',
      howToFinish: (target) => `Run \`chatelaine secret status ${target}\` to see whether it was renewed.`,
    },
  ],
  ['snapshot', { noun: 'snapshot', howToFinish: () => 'Run `chatelaine vault snapshot` to take a new one.' }],
  ['propose', { noun: 'proposal', howToFinish: checkPullRequest }],
  ['propose-by-hand', { noun: 'proposal', howToFinish: checkPullRequest }],
  [
    'land',
    {
      noun: 'rollout after the merge',
      howToFinish: (target) =>
        `If there is a record for its pull request, sign that record. Otherwise run \`chatelaine secret status ${target}\`.`,
    },
  ],
  [
    'withdraw',
    {
      noun: 'cleanup after the closed pull request',
      howToFinish: () =>
        'Its branch, and any value written for it, may remain. Delete them if nothing uses them.',
    },
  ],
]);

export function targetOf({ state }: OldJournal): string | undefined {
  const { target, story, namespace, name } = state;
  return target ?? story?.target ?? (namespace && name && `${namespace}/${name}`);
}

function describeOperation(journal: OldJournal): readonly string[] {
  const advice = operations.get(journal.kind)?.howToFinish(targetOf(journal) ?? 'NAMESPACE/NAME');
  return [
    ...describeWrite(journal),
    'The bot will not resume this operation. Deleting the record also releases its locks.',
    ...(advice === undefined ? [] : [advice]),
  ];
}

function describeWrite({ state: { write, path } }: OldJournal): readonly string[] {
  if (write === undefined || path === undefined) return [];
  if (write.state === 'waiting') return [`It had not written to the Vault path ${path} yet.`];
  return write.state === 'written' && write.version !== undefined
    ? [`It wrote version ${write.version} of the Vault path ${path}. Workloads may still have the old value.`]
    : [`It may have written a new version of the Vault path ${path}.`];
}
