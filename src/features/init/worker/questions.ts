/** Asks a person to complete the checks and issuers that they have ticked. An answers file can't do that. */

import { renderShellCommand, shell } from '../../../core/cards/shell-command.ts';
import { listSome } from '../../../core/ports/doctor.ts';
import { count, listInProse } from '../../../core/text.ts';
import { answerProblem, applyAnswers } from '../discovery/answers.ts';
import type { LeftOutEntry as LeftOut, NewEntries } from '../discovery/entries.ts';
import type { EntryProposal, KeyFinding, OpenField } from '../discovery/finding.ts';
import { askFor, describeConfirmReason, describeWarning, fieldNames } from '../discovery/wording.ts';
import type { Ticks } from '../interview/checklist.ts';
import type { Prompt } from '../interview/prompt.ts';
import { describeLogin, guessesOf, nameOf, withGuesses } from './rows.ts';

interface Completed {
  readonly completed: readonly KeyFinding[];
  /** The proposals in `completed` that the person doesn't want, or hasn't confirmed. */
  readonly declined: ReadonlySet<EntryProposal>;
}

/** By `OpenField.id`. An empty answer means that the question was skipped. */
type Answers = Map<string, string>;

interface Asking {
  readonly prompt: Prompt;
  readonly ticked: ReadonlySet<EntryProposal>;
  readonly answers: Answers;
}

const entryKinds = ['check', 'issuer'] as const;

export async function completeEntries(
  prompt: Prompt,
  findings: readonly KeyFinding[],
  ticks: Ticks<EntryProposal>,
): Promise<Completed> {
  const asking: Asking = { prompt, ticked: ticks.ticked, answers: acceptedGuesses(ticks) };
  const declined = new Set<EntryProposal>();
  const completed: KeyFinding[] = [];
  for (const found of findings) {
    const isOpen = tickedKinds(asking, found).some((entry) => found[entry]?.missing.length !== 0);
    const finding = isOpen ? await askMissing(asking, found) : found;
    completed.push(finding);
    if (tickedKinds(asking, found).some((entry) => finding[entry] === undefined))
      prompt.say(...finding.warnings.map((each) => `  ▲ ${describeWarning(each)}`));
    // A key gets no issuer without its check.
    let isWanted = true;
    for (const entry of entryKinds) {
      const proposal = finding[entry];
      if (proposal === undefined) continue;
      isWanted &&= await isConfirmed(asking, found, finding, entry);
      if (!isWanted) declined.add(proposal);
    }
  }
  return { completed, declined };
}

/** A check and its issuer share their fields, so editing one of them corrects both. */
function acceptedGuesses({ ticked, edited }: Ticks<EntryProposal>): Answers {
  const doubted = new Set([...edited].flatMap(({ missing }) => missing.map(({ id }) => id)));
  const guesses = [...ticked].flatMap(guessesOf).filter(({ id }) => !doubted.has(id));
  return new Map(guesses.map(({ id, suggestion = '' }) => [id, suggestion]));
}

function tickedKinds({ ticked }: Asking, found: KeyFinding): readonly LeftOut['entry'][] {
  return entryKinds.filter((entry) => found[entry] !== undefined && ticked.has(found[entry]));
}

async function askMissing(asking: Asking, found: KeyFinding): Promise<KeyFinding> {
  const { answers } = asking;
  const finding = applyAnswers(found, new Map([...answers].filter(([, text]) => text !== '')));
  const proposal = tickedKinds(asking, found)
    .map((entry) => finding[entry])
    .find((each) => (each?.missing.length ?? 0) > 0);
  const open = proposal?.missing[0];
  if (proposal === undefined || open === undefined || answers.has(open.id)) return finding;
  answers.set(open.id, await askField(asking, finding, proposal, open));
  return askMissing(asking, found);
}

function askField(
  { prompt, ticked, answers }: Asking,
  finding: KeyFinding,
  proposal: EntryProposal,
  open: OpenField,
): Promise<string> {
  const fields = new Set([...ticked].flatMap(({ missing }) => missing.map(({ id }) => id)));
  return prompt.ask<string>({
    ask: `${askFor(finding, proposal, open)}${open.choices === undefined ? '' : ` (${open.choices.join(', ')})`}`,
    hint: hintFor(open),
    followUps: fields.size - answers.size - 1,
    default: open.suggestion ?? '',
    read(typed) {
      if (typed === '' || typed === '-') return { answer: '' };
      const problem = answerProblem(proposal, open, typed);
      return problem === undefined ? { answer: typed } : { problem: `the answer ${problem}` };
    },
  });
}

function hintFor({ suggestion, candidates = [], storedIn }: OpenField): string {
  if (storedIn !== undefined) {
    const { mount, path, key } = storedIn;
    const lookUp = renderShellCommand(shell`bao kv get -mount=${mount} -field=${key} ${path}`, 'hashicorp');
    return `It is in Vault, where init reads no value. To look it up, run this with vault or bao:\n    ${lookUp}\n  Your answer is saved in Git. Enter - to leave the entry out.`;
  }
  if (suggestion !== undefined) return 'The default is a guess. Enter - to leave the entry out.';
  return candidates.length === 0
    ? 'The cluster doesn’t show this. Press Enter to leave the entry out.'
    : `The cluster shows several servers or addresses, such as ${listSome(candidates)}. Type the right URL, or press Enter to leave the entry out.`;
}

/** A tick confirms nothing for an address that was still open, and no privileged user but the one that the row showed. */
async function isConfirmed(
  { prompt, ticked }: Asking,
  found: KeyFinding,
  finding: KeyFinding,
  entry: LeftOut['entry'],
): Promise<boolean> {
  const [listed, proposal] = [found[entry], finding[entry]];
  if (listed === undefined || !ticked.has(listed) || proposal?.missing.length !== 0) return false;
  const shown = withGuesses(found, listed)[entry] ?? listed;
  const confirmed = shown.missing.some(({ field }) => field === 'url')
    ? []
    : shown.confirm.filter((each) => each !== 'privileged-user' || shown.user === proposal.user);
  const reasons = proposal.confirm.filter((each) => !confirmed.includes(each));
  if (reasons.length === 0) return true;
  return prompt.confirm({
    ask: `Let the worker use ${nameOf(finding)} ${describeLogin(proposal)}?`,
    hint: reasons.map(describeConfirmReason).join('\n  '),
    default: false,
  });
}

/** A person has just seen the incomplete and the unticked entries in the list. */
export function describeLeftOut(
  { checks, issuers, leftOut: all }: NewEntries,
  hasPerson: boolean,
): readonly string[] {
  const needsPerson = ({ reason }: LeftOut): boolean => reason === 'incomplete' || reason === 'unconfirmed';
  const leftOut = all.filter((each) => !hasPerson || !needsPerson(each));
  if (leftOut.length === 0) return [];
  const advice = '  To complete or confirm one, run init again in a terminal, without --yes.';
  if (checks.length + issuers.length === 0 && leftOut.every(needsPerson)) {
    const counts = [...Map.groupBy(leftOut, ({ entry }) => entry)].map(([kind, own]) =>
      count(own.length, kind),
    );
    const why = 'which only a person can enable. See docs/init.md#the-review-list.';
    return ['', `▲ Left out ${listInProse(counts)}, ${why}`, advice];
  }
  return [
    '',
    '▲ These were left out:',
    ...leftOut.map((each) => `  The ${each.entry} for ${nameOf(each.finding)}: ${whyLeftOut(each)}`),
    ...(leftOut.some(needsPerson) ? [advice] : []),
  ];
}

function whyLeftOut({ finding, entry, reason }: LeftOut): string {
  const fields = (finding[entry]?.missing ?? []).map(({ field }) => fieldNames[field]);
  return {
    incomplete: `unknown ${listInProse(fields)}`,
    unconfirmed: 'not confirmed',
    limit: 'the list is full. Remove an entry that you don’t need',
    'shared-user': 'another key has the same user at that server. Give each its own user',
  }[reason];
}
