/**
 * Reviews the records in Leases that were recreated, as a restore with Velero does. Their old signatures prove who
 * wrote them, but not that they are current. Threat: someone who can write Leases brings back a deleted record.
 */

import { stringify } from 'yaml';
import type { Call } from '../../core/async/call.ts';
import { listSome } from '../../core/ports/doctor.ts';
import type { Lease } from '../../core/ports/leases.ts';
import { count } from '../../core/text.ts';
import type { RecordCheck } from '../../engine/doctor.ts';
import { journalName, journals } from '../../engine/journal/entry.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { beforeRestore } from '../../engine/records/signed-lease.ts';
import { parseRecordText } from '../../engine/records/text.ts';
import type { Decision } from './apply.ts';
import { recordAnnotation } from './old-leases.ts';
import type { Reviewer } from './review.ts';

/** The reasons why a restored record can only be deleted. */
const obstacles = {
  unfinished:
    'This operation was unfinished, and Vault may have changed since. Delete it, then run `chatelaine secret status` for its secret.',
  link: 'This one-time link may have been used since the backup. Delete it, and request a new one.',
  rejected: 'This release can’t read the record, or its signer wasn’t allowed to write it.',
} as const;

export interface RestoredLease {
  readonly lease: Lease;
  /** The locks that it holds, if it is a journal. */
  readonly locks: readonly Lease[];
  /** The admin answers once for each `record`, and once for all `bookkeeping`, which starts no work. */
  readonly kind: 'record' | 'bookkeeping' | keyof typeof obstacles;
}

export async function findRestored(
  store: RecordStore,
  checks: readonly RecordCheck[],
  call: Call,
): Promise<readonly RestoredLease[]> {
  const all = await store.listAll(call);
  const locks = all.filter((lease) => store.kindOf(lease) === 'lock');
  return all
    .filter((lease) => store.isRestored(lease))
    .map((lease) => ({
      lease,
      locks: locks.filter(({ owner }) => journalName(owner) === lease.name),
      kind: kindOf(store, checks, beforeRestore(lease) ?? lease),
    }));
}

function kindOf(store: RecordStore, checks: readonly RecordCheck[], original: Lease): RestoredLease['kind'] {
  const known = checks.find(({ name }) => name === store.kindOf(original));
  // Threat: a record that the CLI's key wasn't allowed to sign gets the bot's own signature.
  if (known === undefined || known.check(store, original) !== undefined) return 'rejected';
  if (known.name === 'value-request') return 'link';
  if (known.name === journals.name)
    return store.decode(journals, original).phase === 'closed' ? 'bookkeeping' : 'unfinished';
  return known.replacesUnsigned === true ? 'bookkeeping' : 'record';
}

export async function reviewRestored(
  all: readonly RestoredLease[],
  reviewer: Reviewer,
): Promise<readonly Decision[]> {
  const decisions: Decision[] = [];
  async function ask(group: readonly RestoredLease[], canSign: boolean): Promise<void> {
    const choice = await reviewer.choose(canSign ? ['sign', 'delete', 'skip'] : ['delete', 'skip']);
    if (choice === 'skip') return;
    const sign = choice === 'sign' ? [{ kind: 'restored' } as const] : [];
    for (const { lease, locks } of group)
      decisions.push({ old: { lease, locks, records: [], hasSignedFreezes: false }, sign, skipped: [] });
  }
  // Journals come first, because the bot may need a pull request's journal as soon as its record is signed.
  const bookkeeping = all.filter(({ kind }) => kind === 'bookkeeping');
  if (bookkeeping.length > 0) {
    const names = listSome(bookkeeping.map(({ lease }) => lease.name));
    reviewer.show([
      `Finished operations and internal state (${count(bookkeeping.length, 'Lease')})`,
      `  ${names}`,
    ]);
    await ask(bookkeeping, true);
  }
  for (const restored of all) {
    const { lease, kind } = restored;
    if (kind === 'bookkeeping') continue;
    reviewer.show([
      `Restored record [${lease.name}]`,
      ...contentLines(lease),
      ...(kind === 'record' ? [] : [obstacles[kind]]),
    ]);
    await ask([restored], kind === 'record');
  }
  return decisions;
}

function contentLines({ annotations }: Lease): readonly string[] {
  const { content = null } = parseRecordText(annotations[recordAnnotation] ?? '');
  return stringify(content)
    .trimEnd()
    .split('\n')
    .map((line) => `  ${line}`);
}
