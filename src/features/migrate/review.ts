/** Shows the old records to an admin and collects the answers. Changes nothing. */

import type { Call } from '../../core/async/call.ts';
import { count } from '../../core/text.ts';
import type { Decision, Signable } from './apply.ts';
import { convertProposal, type ProposalSources } from './convert-proposal.ts';
import { describeConvertedProposal, describeDetails, summarise } from './describe.ts';
import type { OldLease, OldRecord } from './old-leases.ts';

export type Choice = 'sign' | 'delete' | 'skip';

export interface Reviewer {
  /** Prints lines, followed by an empty one. */
  show(lines: readonly string[]): void;
  choose(choices: readonly Choice[]): Promise<Choice>;
}

/**
 * Asks the reviewer about every old record, and returns a decision for each Lease that has to change. Errors from the
 * reviewer are passed on.
 */
export async function reviewOldLeases(
  all: readonly OldLease[],
  reviewer: Reviewer,
  sources: ProposalSources,
  call: Call,
): Promise<readonly Decision[]> {
  const decisions: Decision[] = [];
  for (const old of all.filter(({ records }) => records.length > 0)) {
    const decision = await reviewLease(old, reviewer, sources, call);
    if (decision !== undefined) decisions.push(decision);
  }
  const bookkeeping = all.filter(({ records }) => records.length === 0);
  // Put the deletion of the old bot's internal state first. It includes the finished journals of proposals, and a
  // proposal can't be signed while its old journal exists.
  return [...(await reviewBookkeeping(bookkeeping, reviewer)), ...decisions];
}

async function reviewLease(
  old: OldLease,
  reviewer: Reviewer,
  sources: ProposalSources,
  call: Call,
): Promise<Decision | undefined> {
  const sign: Signable[] = [];
  const skipped: OldRecord[] = [];
  for (const record of old.records) {
    const { signable, lines } = await prepare(record, sources, call);
    const details = [...lines, ...describeDetails(record, old), ...warnings(old)];
    reviewer.show([`${summarise(record)} [${old.lease.name}]`, ...details.map((line) => `  ${line}`)]);
    const choice = await reviewer.choose(signable ? ['sign', 'delete', 'skip'] : ['delete', 'skip']);
    if (choice === 'sign' && signable !== undefined) sign.push(signable);
    if (choice === 'skip') skipped.push(record);
  }
  // Leave the Lease unchanged if all its records were skipped, or if a skipped record has no annotation of its own.
  // The latter applies to freezes, which share one annotation: signing only some would silently lift the skipped
  // ones.
  const isUnchanged =
    skipped.length === old.records.length || skipped.some(({ annotation }) => annotation === undefined);
  return isUnchanged ? undefined : { old, sign, skipped };
}

function warnings({ lease, records, hasSignedFreezes }: OldLease): readonly string[] {
  if (lease.name !== 'freeze') return [];
  return [
    ...(hasSignedFreezes
      ? []
      : ['Changes to all secrets stay frozen until this Lease is signed or deleted.']),
    ...(records.length > 1 ? ['If you skip any freeze, none of the old freezes are migrated.'] : []),
  ];
}

async function prepare(
  record: OldRecord,
  sources: ProposalSources,
  call: Call,
): Promise<{ readonly signable?: Signable; readonly lines: readonly string[] }> {
  if (record.kind === 'operation' || record.kind === 'invalid') return { lines: [] };
  if (record.kind !== 'proposal') return { signable: record, lines: [] };
  const result = await convertProposal(record.proposal, sources, call);
  if ('problem' in result) return { lines: [`This record can't be signed: ${result.problem}.`] };
  return {
    signable: { kind: 'proposal', proposal: result.converted },
    lines: [
      ...describeConvertedProposal(result.converted, result.state),
      'Signing does not approve the change.',
    ],
  };
}

async function reviewBookkeeping(all: readonly OldLease[], reviewer: Reviewer): Promise<readonly Decision[]> {
  if (all.length === 0) return [];
  reviewer.show([
    `Obsolete data from the old release (${count(all.length, 'Lease')})`,
    ...all.map(({ lease }) => `  ${lease.name}`),
    '  These Leases contain finished operations, one-time links, alert state and thawed freezes. The bot no longer uses them.',
  ]);
  const choice = await reviewer.choose(['delete', 'skip']);
  return choice === 'delete' ? all.map((old) => ({ old, sign: [], skipped: [] })) : [];
}
