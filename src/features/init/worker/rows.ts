/** Describes the proposed checks and issuers as rows of the review list. */

import { listSome } from '../../../core/ports/doctor.ts';
import { listInProse } from '../../../core/text.ts';
import { applyAnswers } from '../discovery/answers.ts';
import { proposedUrlOf } from '../discovery/entries.ts';
import type { EntryProposal, KeyFinding, OpenField } from '../discovery/finding.ts';
import {
  describeConfirmReason,
  describeEvidence,
  describeWarning,
  fieldNames,
} from '../discovery/wording.ts';
import type { Row } from '../interview/checklist.ts';

interface EntryRow extends Row {
  readonly proposal: EntryProposal;
}

const unseen =
  '▲ You can’t list everything in the cluster, so check that no operator or PushSecret sets these keys.';

/** The ticked rows come first, and the incomplete ones last. */
export function entryRows(findings: readonly KeyFinding[], isClusterPartial: boolean): readonly EntryRow[] {
  const rows = findings.flatMap((finding) => {
    const check = finding.check && rowOf(finding, finding.check);
    const issuer = finding.issuer && rowOf(finding, finding.issuer, isClusterPartial ? [unseen] : []);
    return [check, issuer && { ...issuer, needs: check }].filter((each) => each !== undefined);
  });
  const rank = ({ startsTicked, proposal }: EntryRow): number =>
    Number(!startsTicked) +
    Number(proposal.missing.length > 0) +
    Number(proposal.missing.length > guessesOf(proposal).length);
  return rows.toSorted((one, other) => rank(one) - rank(other));
}

function rowOf(finding: KeyFinding, proposal: EntryProposal, cautions: readonly string[] = []): EntryRow {
  const { missing } = proposal;
  const isIssuer = proposal === finding.issuer;
  const guessed = withGuesses(finding, proposal);
  const { confirm } = (isIssuer ? guessed.issuer : guessed.check) ?? proposal;
  const startsTicked = confirm.length + missing.length === 0;
  const [title, verb, warnings] = isIssuer ? ['issuers', 'Change', guessed.warnings] : ['checks', 'Test', []];
  const heading = [
    describeGroup(title, proposal),
    ...(startsTicked ? ['The worker logs in with the key, to see whether it works.'] : []),
    ...confirm.map(describeConfirmReason),
    ...cautions,
  ];
  const readers = confirm.length === 0 ? '' : `, read by ${listSome(finding.readers)}`;
  return {
    heading: heading.join(' '),
    label: `${verb} ${nameOf(finding)}${readers}`,
    notes: [
      describeLogin(proposal),
      ...guessesOf(proposal).flatMap(describeStored),
      ...warnings.map((each) => `▲ ${describeWarning(each)}`),
    ],
    evidence: evidenceOf(finding),
    startsTicked,
    isEditable: missing.length > 0,
    proposal,
  };
}

function describeGroup(kind: string, proposal: EntryProposal): string {
  if (proposal.missing.length === 0) return `New ${kind}.`;
  const offer =
    guessesOf(proposal).length > 0
      ? `Partly guessed ${kind}. Tick one to accept the guess, or type e and its number (e3) to correct it.`
      : `Incomplete ${kind}. Tick one to fill it in now.`;
  return `${offer} The others become comments in the values, for a later run.`;
}

/**
 * Returns the missing fields if a tick can accept a guess for each, and otherwise none. An address always gets a question
 * of its own, because any team can claim a host name with an Ingress.
 */
export function guessesOf({ missing }: EntryProposal): readonly OpenField[] {
  const isShown = ({ field, suggestion }: OpenField): boolean =>
    suggestion !== undefined && ['user', 'database', 'tls'].includes(field);
  return missing.every(isShown) ? missing : [];
}

/** Returns the finding as it will be once a tick has accepted the guesses of this proposal. */
export function withGuesses(finding: KeyFinding, proposal: EntryProposal): KeyFinding {
  return applyAnswers(
    finding,
    new Map(guessesOf(proposal).map(({ id, suggestion = '' }) => [id, suggestion])),
  );
}

function describeStored({ field, storedIn }: OpenField): readonly string[] {
  return storedIn === undefined
    ? []
    : [`▲ The real ${fieldNames[field]} is in Vault, as ${nameOf(storedIn)}. Check the guess.`];
}

const tlsNotes = {
  'verify-full': 'with TLS',
  require: '▲ with an unverified certificate',
  disable: '▲ without TLS',
};

export function describeLogin(proposal: EntryProposal): string {
  const guesses = proposal.missing.filter(({ suggestion }) => suggestion !== undefined);
  const guessed: Partial<EntryProposal> = Object.fromEntries(
    guesses.map(({ field, suggestion }) => [field, suggestion]),
  );
  const filled = { ...proposal, ...guessed };
  const { type, user, tls, s3Url, missing } = filled;
  const address = proposedUrlOf(filled);
  const unknown = missing.filter((each) => !guesses.includes(each));
  const list = (fields: readonly OpenField[]): string =>
    listInProse(fields.map(({ field }) => fieldNames[field]));
  return [
    address === undefined ? `type ${type}` : `at ${address}`,
    user && `as ${user}`,
    tls && tlsNotes[tls],
    s3Url && `testing new keys at ${s3Url}`,
    guesses.length > 0 && `guessed ${list(guesses)}`,
    unknown.length > 0 && `unknown ${list(unknown)}`,
  ]
    .filter(Boolean)
    .join(', ');
}

export function evidenceOf({ readers, evidence }: KeyFinding): string {
  return `Read by ${listSome(readers)}. Found from: ${listSome(evidence.map(describeEvidence), 8)}.`;
}

export function nameOf({ key, mount, path }: Readonly<Record<'key' | 'mount' | 'path', string>>): string {
  return `${key} in ${mount}/${path}`;
}
