/** Asks a person to complete and confirm the proposed checks and issuers. An answers file can do neither. */

import { renderShellCommand, shell } from '../../core/cards/shell-command.ts';
import { listInProse } from '../../core/text.ts';
import { answerProblem, applyAnswers } from '../../discovery/answers.ts';
import { checkUrlOf, type LeftOutEntry as LeftOut } from '../../discovery/entries.ts';
import type { EntryProposal, KeyFinding, OpenField } from '../../discovery/finding.ts';
import {
  askFor,
  describeConfirmReason,
  describeEvidence,
  describeWarning,
  fieldNames,
} from '../../discovery/wording.ts';
import { listSome } from '../../ports/doctor.ts';
import type { Prompt } from '../interview/prompt.ts';

interface Completed {
  readonly completed: readonly KeyFinding[];
  readonly confirmed: ReadonlySet<EntryProposal>;
}

/** By `OpenField.id`. An empty answer means that the question was skipped. */
type Answers = Map<string, string>;

interface Asking {
  readonly prompt: Prompt;
  /** Whether some kinds couldn't be listed, so that an operator or a PushSecret may have been missed. */
  readonly isClusterPartial: boolean;
}

export async function completeEntries(asking: Asking, findings: readonly KeyFinding[]): Promise<Completed> {
  const { prompt } = asking;
  const confirmed = new Set<EntryProposal>();
  if (!prompt.hasPerson) return { completed: findings, confirmed };
  const answers: Answers = new Map();
  const completed: KeyFinding[] = [];
  for (const found of findings) {
    const finding = await askMissing(prompt, found, answers);
    completed.push(finding);
    for (const entry of ['check', 'issuer'] as const) {
      const proposal = finding[entry];
      if (proposal === undefined) continue;
      // A key gets no issuer without its check.
      if (proposal.missing.length > 0 || !(await isConfirmed(asking, finding, proposal))) break;
      confirmed.add(proposal);
    }
  }
  return { completed, confirmed };
}

async function askMissing(prompt: Prompt, found: KeyFinding, answers: Answers): Promise<KeyFinding> {
  const finding = applyAnswers(found, new Map([...answers].filter(([, text]) => text !== '')));
  const proposal = [finding.check, finding.issuer].find((each) => (each?.missing.length ?? 0) > 0);
  const open = proposal?.missing[0];
  if (proposal === undefined || open === undefined || answers.has(open.id)) return finding;
  answers.set(open.id, await askField(prompt, finding, proposal, open));
  return askMissing(prompt, found, answers);
}

function askField(
  prompt: Prompt,
  finding: KeyFinding,
  proposal: EntryProposal,
  open: OpenField,
): Promise<string> {
  return prompt.ask<string>({
    ask: `${askFor(finding, proposal, open)}${open.choices === undefined ? '' : ` (${open.choices.join(', ')})`}`,
    hint: hintFor(open),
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

async function isConfirmed(asking: Asking, finding: KeyFinding, proposal: EntryProposal): Promise<boolean> {
  const { type, user, confirm } = proposal;
  if (confirm.length === 0) return true;
  const isIssuer = proposal === finding.issuer;
  const login = `${checkUrlOf(proposal) ?? type}${user === undefined ? '' : `, as the credential of ${user}`}`;
  const hint = [
    ...confirm.map(describeConfirmReason),
    ...describeConnection(proposal),
    `Read by ${listSome(finding.readers)}. Found from: ${listSome(finding.evidence.map(describeEvidence), 8)}.`,
    ...(isIssuer ? issuerWarnings(asking, finding) : []),
  ];
  return asking.prompt.confirm({
    ask: `Let the worker ${isIssuer ? 'change' : 'test'} ${nameOf(finding)} at ${login}?`,
    hint: hint.join('\n  '),
    default: false,
  });
}

function describeConnection({ tls, s3Url }: EntryProposal): readonly string[] {
  const modes = {
    'verify-full': 'The connection uses TLS.',
    require: '▲ The connection uses TLS, but the server’s certificate isn’t verified.',
    disable: '▲ The connection doesn’t use TLS.',
  };
  return [...(tls ? [modes[tls]] : []), ...(s3Url ? [`New keys are tested at ${s3Url}.`] : [])];
}

function issuerWarnings({ isClusterPartial }: Asking, { warnings }: KeyFinding): readonly string[] {
  const unseen =
    'You can’t list everything in the cluster, so check that no operator or PushSecret sets this key.';
  return [...warnings.map(describeWarning), ...(isClusterPartial ? [unseen] : [])].map((each) => `▲ ${each}`);
}

function nameOf({ key, mount, path }: KeyFinding): string {
  return `${key} in ${mount}/${path}`;
}

export function describeLeftOut(leftOut: readonly LeftOut[], hasPerson: boolean): readonly string[] {
  if (leftOut.length === 0) return [];
  return [
    '',
    '▲ These were left out:',
    ...leftOut.map((each) => `  The ${each.entry} for ${nameOf(each.finding)}: ${whyLeftOut(each)}`),
    ...(leftOut.some(({ reason }) => reason === 'incomplete' || reason === 'unconfirmed')
      ? [`  To complete or confirm one, run init again${hasPerson ? '' : ' in a terminal, without --yes'}.`]
      : []),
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
