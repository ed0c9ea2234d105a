/** Describes the proposed checks and issuers as rows of the review list. */

import { listInProse } from '../../core/text.ts';
import { addressOf } from '../../discovery/entries.ts';
import type { EntryProposal, KeyFinding } from '../../discovery/finding.ts';
import {
  describeConfirmReason,
  describeEvidence,
  describeWarning,
  fieldNames,
} from '../../discovery/wording.ts';
import { listSome } from '../../ports/doctor.ts';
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
    Number(!startsTicked) + Number(proposal.missing.length > 0);
  return rows.toSorted((one, other) => rank(one) - rank(other));
}

function rowOf(finding: KeyFinding, proposal: EntryProposal, cautions: readonly string[] = []): EntryRow {
  const { confirm, missing } = proposal;
  const isIssuer = proposal === finding.issuer;
  const startsTicked = confirm.length + missing.length === 0;
  const [title, verb, warnings] = isIssuer ? ['Issuers', 'Change', finding.warnings] : ['Checks', 'Test', []];
  const heading = [
    missing.length === 0
      ? `${title}.`
      : `Incomplete ${title.toLowerCase()}. Tick one to fill it in now. The others become comments in the values, for a later run.`,
    ...(startsTicked ? ['The worker logs in with the key, to see whether it works.'] : []),
    ...confirm.map(describeConfirmReason),
    ...cautions,
  ];
  const readers = confirm.length === 0 ? '' : `, read by ${listSome(finding.readers)}`;
  return {
    heading: heading.join(' '),
    label: `${verb} ${nameOf(finding)}${readers}`,
    notes: [describeLogin(proposal), ...warnings.map((each) => `▲ ${describeWarning(each)}`)],
    evidence: evidenceOf(finding),
    startsTicked,
    proposal,
  };
}

const tlsNotes = {
  'verify-full': 'with TLS',
  require: '▲ with an unverified certificate',
  disable: '▲ without TLS',
};

export function describeLogin(proposal: EntryProposal): string {
  const { type, user, tls, s3Url, missing } = proposal;
  const fields = missing.map(
    ({ field, suggestion }) =>
      `${fieldNames[field]}${suggestion === undefined ? '' : ` (maybe ${suggestion})`}`,
  );
  return [
    `at ${addressOf(proposal) ?? type}`,
    user && `as ${user}`,
    tls && tlsNotes[tls],
    s3Url && `testing new keys at ${s3Url}`,
    fields.length > 0 && `unknown ${listInProse(fields)}`,
  ]
    .filter(Boolean)
    .join(', ');
}

export function evidenceOf({ readers, evidence }: KeyFinding): string {
  return `Read by ${listSome(readers)}. Found from: ${listSome(evidence.map(describeEvidence), 8)}.`;
}

export function nameOf({ key, mount, path }: KeyFinding): string {
  return `${key} in ${mount}/${path}`;
}
