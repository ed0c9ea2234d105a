/**
 * Applies an admin's answers to one old Lease. The signed record is always saved before the old one is removed, so an
 * interrupted run loses nothing. Every change carries the resourceVersion that the admin reviewed, so it fails if the
 * Lease has changed since.
 */

import type { Call } from '../../core/async/call.ts';
import { ChatelaineError, fallBackOn } from '../../core/errors.ts';
import type { Lease } from '../../core/ports/leases.ts';
import { journalName } from '../../engine/journal/entry.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import {
  type Freeze,
  type FreezeState,
  freezeRecord,
  maxFreezes,
  withFreeze,
} from '../../workflows/freeze/state.ts';
import { type Confirmation, confirmationRecords } from '../../workflows/health/confirmations.ts';
import { type DeletedPath, deletedPathRecords } from '../../workflows/proposals/deleted-paths.ts';
import { type ProposalRecord, proposalRecords } from '../../workflows/proposals/proposal.ts';
import { isOldFormat, type OldLease, type OldRecord, oldFreezesAnnotation } from './old-leases.ts';

/** An old record that was converted to the current format and can be signed. It is exactly what the admin was shown. */
export type Signable =
  | { readonly kind: 'restored' }
  | { readonly kind: 'freeze'; readonly freeze: Freeze }
  | { readonly kind: 'confirmation'; readonly confirmation: Confirmation }
  | { readonly kind: 'proposal'; readonly proposal: ProposalRecord }
  | { readonly kind: 'deleted-path'; readonly deletedPath: DeletedPath };

export interface Decision {
  readonly old: OldLease;
  readonly sign: readonly Signable[];
  /**
   * The records that the admin skipped. Each is stored in its own annotation of the Lease, which stays. The Lease's
   * other records are removed from it.
   */
  readonly skipped: readonly OldRecord[];
}

/** Throws kubernetes-conflict if the Lease changed after it was shown, record-rejected, and the API server's errors. */
export async function applyDecision(store: RecordStore, decision: Decision, call: Call): Promise<void> {
  const { old, sign } = decision;
  const current = await store.leases.get(old.lease.name, call);
  if (current?.resourceVersion !== old.lease.resourceVersion) throw changedMeanwhile(old.lease.name);
  if (sign[0]?.kind === 'restored') await store.signAgain(old.lease, call);
  else await convert(store, decision, call);
}

async function convert(store: RecordStore, decision: Decision, call: Call): Promise<void> {
  const { old, sign } = decision;
  const [first] = sign;
  // Proposals and freezes are signed in their existing Lease.
  if (first?.kind === 'proposal') return signProposal(store, old.lease, first.proposal, call);
  if (first?.kind === 'freeze' || old.hasSignedFreezes) return signFreezes(store, decision, call);
  for (const record of sign) await signInNewLease(store, record, call);
  await removeOld(store, decision, call);
}

async function signInNewLease(store: RecordStore, record: Signable, call: Call): Promise<void> {
  if (record.kind === 'confirmation') await signConfirmation(store, record.confirmation, call);
  if (record.kind === 'deleted-path') await signDeletedPath(store, record.deletedPath, call);
}

async function removeOld({ leases }: RecordStore, { old, skipped }: Decision, call: Call): Promise<void> {
  if (skipped.length > 0) {
    const answered = old.records.filter((record) => !skipped.includes(record));
    await leases.replace(without(old.lease, ...answered.map(({ annotation }) => annotation)), call);
    return;
  }
  // Delete the operation's locks before its journal. Old locks are found through their journal, so if the journal
  // went first and the run were interrupted, a later run couldn't find them.
  for (const lock of old.locks) {
    // Ignore a conflict: it means that a new operation has taken over the lock.
    await leases.remove(lock, call).catch(fallBackOn(['kubernetes-conflict'], undefined));
  }
  await leases.remove(old.lease, call);
}

function without(lease: Lease, ...keys: readonly (string | undefined)[]): Lease {
  const kept = Object.entries(lease.annotations).filter(([key]) => !keys.includes(key));
  return { ...lease, annotations: Object.fromEntries(kept) };
}

/**
 * Adds the chosen old freezes to the signed record of freezes. If a scope already has a signed freeze, that one is
 * kept.
 */
async function signFreezes(store: RecordStore, { old, sign }: Decision, call: Call): Promise<void> {
  let state: FreezeState = old.hasSignedFreezes
    ? store.decode(freezeRecord, old.lease)
    : { freezes: [], thawed: [] };
  for (const record of sign) if (record.kind === 'freeze') state = withFreeze(state, record.freeze) ?? state;
  if (state.freezes.length > maxFreezes)
    throw refused(
      `migrating these freezes would exceed the limit of ${maxFreezes} active freezes`,
      'Thaw some existing freezes, then run the command again.',
    );
  const lease = without(old.lease, oldFreezesAnnotation);
  const saved = await store.of(freezeRecord).change({ lease, record: undefined }, state, call);
  if (saved === undefined) throw changedMeanwhile(lease.name);
}

async function signProposal(
  store: RecordStore,
  old: Lease,
  proposal: ProposalRecord,
  call: Call,
): Promise<void> {
  // The bot derives the names of a proposal's journals from its ID. An old journal with one of these names would keep
  // the bot from starting its work on the proposal.
  for (const name of [proposal.id, `${proposal.id}a`].map(journalName)) {
    const journal = await store.leases.get(name, call);
    if (journal !== undefined && isOldFormat(journal))
      throw refused(
        `this record belongs to an unfinished operation, which is stored in the Lease ${name}`,
        'Run the command again, and choose to delete that Lease.',
      );
  }
  const lease = without(old, 'chatelaine.dev/proposal');
  const saved = await proposalRecords(store).change({ lease, record: undefined }, proposal, call);
  if (saved === undefined) throw changedMeanwhile(lease.name);
}

/** Saves an old confirmation as a signed record, unless the same person has confirmed the same item since. */
async function signConfirmation(store: RecordStore, confirmation: Confirmation, call: Call): Promise<void> {
  const records = store.of(confirmationRecords);
  const existing = await records.get(call, confirmationRecords.id?.(confirmation));
  if (existing !== undefined) {
    if (existing.record === undefined) throw unreadableDestination(existing.lease);
    if (Date.parse(existing.record.at) >= Date.parse(confirmation.at)) return;
  }
  if ((await records.save(existing, confirmation, call)) === undefined) throw savedByOther();
}

async function signDeletedPath(store: RecordStore, deletedPath: DeletedPath, call: Call): Promise<void> {
  const records = deletedPathRecords(store);
  const existing = await records.get(call, deletedPath.id);
  if (existing === undefined) {
    if ((await records.keep(deletedPath, call)) === undefined) throw savedByOther();
  } else if (existing.record?.path !== deletedPath.path) throw unreadableDestination(existing.lease);
}

function unreadableDestination({ name }: Lease): ChatelaineError {
  return refused(
    `the Lease ${name} already exists with different content`,
    'Run `chatelaine doctor` to check that Lease.',
  );
}

function savedByOther(): ChatelaineError {
  return refused('another process saved the same record at the same time', 'Run the command again.');
}

function refused(problem: string, next: string): ChatelaineError {
  const state = 'The old record is unchanged.';
  return new ChatelaineError({
    code: 'record-rejected',
    activity: 'signing an old record',
    problem,
    state,
    next,
  });
}

function changedMeanwhile(name: string): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-conflict',
    activity: `migrating the Lease ${name}`,
    problem: 'this record was modified while you were reviewing it',
    state: 'It was not migrated.',
    next: 'Make sure that no pod of the old release is running, then run the command again.',
  });
}
