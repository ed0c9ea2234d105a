/** Shows the pull requests that are still waiting, in `status` and on the to-do list. */

import { type Call, within } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import type { Link, Text } from '../../core/cards/card.ts';
import type { Section } from '../../core/cards/sections.ts';
import type { Actor } from '../../core/names/names.ts';
import type { ResultEntry, ResultFacts } from '../../core/result/schema.ts';
import { type JournalState, readJournalState } from '../../engine/journal/entry.ts';
import type { View } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { generatedSources, keyNamesOf, userProvidedNames } from '../../keys/values/sources.ts';
import { lateApprovalLine } from './approval-wording.ts';
import { changeWords, type ProposalRecord, proposalSubject } from './proposal.ts';
import type { ProposalServices } from './services.ts';
import { idAfterMerge, scanProposals } from './stored-proposals.ts';
import { visibleProposals } from './views.ts';

interface Viewer extends View {
  readonly actor: Actor;
  readonly call: Call;
  readonly records: RecordStore;
  readonly gitops?: Pick<ProposalServices, 'proposals'> | undefined;
  readonly noSigningKey?: unknown;
}

interface WaitingPullRequest extends ResultEntry<'pullRequests'> {
  /** Says what it is waiting for. */
  readonly lines: readonly Text[];
  /** The keys that nobody should give a value now, because it has to be approved first or generates them itself. */
  readonly withheld: readonly string[];
}

export interface WaitingPullRequests {
  readonly found: readonly WaitingPullRequest[];
  /** Why they couldn't be listed. */
  readonly problem?: string;
}

/** Lists the wanted pull requests that the actor may see. The records' targets include their cluster. */
export async function findWaitingPullRequests(
  viewer: Viewer,
  isWanted: (record: ProposalRecord) => boolean,
): Promise<WaitingPullRequests> {
  const { actor, call, records, gitops, noSigningKey } = viewer;
  return attempt(call, async (): Promise<WaitingPullRequests> => {
    const { readable } = await scanProposals(noSigningKey === undefined ? gitops : undefined, call);
    const applyOf = async ({ id, merged }: ProposalRecord): Promise<JournalState> =>
      merged === undefined ? 'missing' : readJournalState(records, idAfterMerge(id), call);
    const wanted = visibleProposals(viewer, actor, readable).filter(isWanted);
    const unchecked = await findGitProblem(viewer, wanted);
    const found = await Promise.all(
      wanted.map(async (each) => pullRequestOf(each, await applyOf(each), unchecked)),
    );
    return { found: found.flat().toSorted((a, b) => a.number - b.number) };
  }).recover(({ problem }) => ({ found: [], problem }));
}

const gitTimeoutMs = 3_000;

/** A record only follows its pull request while the bot can read that, so this asks the Git host for one of them. */
async function findGitProblem(
  { gitHost, call }: Viewer,
  records: readonly ProposalRecord[],
): Promise<string | undefined> {
  const open = records.find(({ progress }) => progress.proposal && !progress.closed && !progress.merged);
  const number = open?.progress.proposal?.number;
  if (gitHost === undefined || number === undefined) return undefined;
  return attempt(call, async (): Promise<string | undefined> => {
    await within(call, gitTimeoutMs, 'asking the Git host', (limited) => gitHost.proposal(number, limited));
    return undefined;
  }).recover(({ code, problem }) => (code === 'forge-missing' ? undefined : problem));
}

/** The record stays until the operation that applies the merge has ended, whose state is `apply`. */
function pullRequestOf(
  record: ProposalRecord,
  apply: JournalState,
  gitProblem: string | undefined,
): WaitingPullRequests['found'] {
  const { progress, merged } = record;
  const { proposal, target, approval, closed } = progress;
  if (proposal === undefined || closed === true || apply === 'closed') return [];
  const isApproved = approval?.state === 'done' || approval?.state === 'skipped';
  const beforeMerge = isApproved ? 'merge' : 'approval';
  const afterMerge = merged === undefined ? 'attention' : 'values';
  const waitsFor = progress.merged === undefined ? beforeMerge : afterMerge;
  const lines = linesAbout(record, proposal.number, describeState(record, waitsFor, apply, gitProblem));
  return [{ ...proposal, target, waitsFor, lines, withheld: withheldKeys(record) }];
}

function describeState(
  { sources, progress }: ProposalRecord,
  waitsFor: keyof typeof states,
  apply: JournalState,
  gitProblem: string | undefined,
): string {
  if (gitProblem !== undefined && progress.merged === undefined) return `can’t be checked: ${gitProblem}`;
  const needsNoValue = apply === 'open' || userProvidedNames(sources).length === 0;
  return waitsFor === 'values' && needsNoValue
    ? 'is merged, and has yet to be verified in the cluster'
    : states[waitsFor];
}

function linesAbout(
  { progress, merged, revised, unapproved }: ProposalRecord,
  number: number,
  usual: string,
): WaitingPullRequests['found'][number]['lines'] {
  const state = describeMergeObstacle({ progress, revised }) ?? usual;
  return [
    `Pull request #${number} to ${changeWords[progress.change]} ${proposalSubject(progress)} ${state}.`,
    ...(unapproved === undefined || merged !== undefined ? [] : [lateApprovalLine(progress, unapproved)]),
  ];
}

/** Says why an open pull request shouldn't be approved or merged as it is, completing "The pull request …". */
export function describeMergeObstacle({
  progress,
  revised,
}: Pick<ProposalRecord, 'progress' | 'revised'>): string | undefined {
  if (progress.merged !== undefined) return undefined;
  if (revised?.problem !== undefined) return 'has an edit that Chatelaine can’t follow';
  return progress.unfit && 'reads a value that has leaked, was revoked or has expired';
}

export function withheldKeys({ merged, sources, revised }: ProposalRecord): readonly string[] {
  if (merged !== undefined) return keyNamesOf(generatedSources(sources));
  return [...keyNamesOf(sources), ...(revised?.shown?.properties ?? [])];
}

export function isWithheld({ found }: WaitingPullRequests, key: string): boolean {
  return found.some(({ withheld }) => withheld.includes(key));
}

const states: Readonly<Record<ResultEntry<'pullRequests'>['waitsFor'], string>> = {
  approval: 'is waiting for approval',
  merge: 'is ready to merge',
  values: 'is merged, and is waiting for a value',
  attention: 'is merged, but is on hold',
};

/** Each has a button, and a message has room for ten. */
const maxShown = 5;

export function pullRequestSection({ found, problem }: WaitingPullRequests): Section {
  const shown = found.slice(0, maxShown);
  const more = found.length - shown.length;
  const lines = [...shown.flatMap((each) => each.lines), ...(more > 0 ? [`And ${more} more.`] : [])];
  const links = shown.map(({ number, url }): Link => ({ label: `Open pull request #${number}`, url }));
  return {
    ...(shown.length > 0 && { lines, links }),
    ...(problem && { details: [`Couldn’t check the pull requests: ${problem}.`] }),
  };
}

export function pullRequestFacts({ found }: WaitingPullRequests): ResultFacts {
  const pullRequests = found.map(({ number, url, target, waitsFor }) => ({ number, url, target, waitsFor }));
  return found.length === 0 ? {} : { pullRequests };
}
