/** The locks that keep two operations from changing the same secret at once. */

import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Call } from '../core/async/call.ts';
import type { Clock } from '../core/clock.ts';
import { amendError, ChatelaineError, fallBackOn, isKnownError } from '../core/errors.ts';
import { ignoreConflict, type Lease, type Leases } from '../core/ports/leases.ts';
import { describeDuration } from '../core/time.ts';
import { isAbandoned } from './journal/abandoned.ts';
import { JournalEntry, journalName, journals, phaseOf } from './journal/entry.ts';
import { type Lock, requestKind } from './operation.ts';
import { labelsFor, type RecordStore } from './records/records.ts';
import { describeRejected, type RejectedRecord, remedyFor } from './records/rejected.ts';

export interface LockOptions {
  readonly records: RecordStore;
  readonly clock: Clock;
}

/** The Leases of the locks that an operation acquired, by lock key. They can be released without reading them. */
export type AcquiredLocks = Map<string, Lease>;

interface LockOwner {
  readonly id: string;
  readonly entry: JournalEntry;
  readonly acquired: AcquiredLocks;
}

/** Acquires all locks of an operation, or throws already-at-work (naming the owner) and keeps none. Safe to repeat. */
export async function acquireLocks(options: LockOptions, owner: LockOwner, call: Call): Promise<void> {
  try {
    for (const lock of owner.entry.locks.filter(({ key }) => !owner.acquired.has(key)))
      owner.acquired.set(lock.key, await acquireLock(options, lock, owner, call));
  } catch (error) {
    // Release the locks only if another operation holds one of them. Other errors are retried, and an operation that
    // was taken over halfway must keep its locks in the meantime.
    if (isKnownError(error, 'already-at-work'))
      await releaseLocks(options, owner, call).catch(() => undefined);
    throw error;
  }
}

/*
 * Each secret is locked with a Lease. The owner is an operation, not a pod, so a pod that takes over the operation
 * already has the lock. The lock therefore needs no renewal, and counts as free once the operation's journal has
 * ended or is gone.
 */

export const lockRole = 'lock';

async function acquireLock(options: LockOptions, lock: Lock, owner: LockOwner, call: Call): Promise<Lease> {
  const wanted = {
    name: lockName(lock.key),
    labels: labelsFor(lockRole),
    annotations: {},
    owner: owner.id,
    durationSeconds: 3600,
    renewTime: options.records.timestamp(),
    transitions: 0,
  };
  for (let attempt = 0; attempt < 5; attempt += 1) {
    try {
      return await options.records.leases.create(wanted, call);
    } catch (error) {
      if (!isKnownError(error, 'kubernetes-conflict')) throw error;
    }
    const current = await options.records.leases.get(wanted.name, call);
    if (current === undefined) continue;
    if (current.owner === owner.id) return current;
    await assertFree(options, { lock, entry: owner.entry }, current, call);
    const next = { ...current, ...wanted, transitions: current.transitions + 1 };
    const taken = await options.records.leases.replace(next, call).catch(ignoreConflict);
    if (taken !== undefined) return taken;
  }
  throw lockedError(lock);
}

/**
 * Returns the name of a lock's Lease. The key is hashed, because a Vault path can contain characters that a Lease
 * name can't, and shouldn't be revealed to everyone who can list Leases.
 */
function lockName(key: string): string {
  return `lock-${createHash('sha256').update(key).digest('hex').slice(0, 32)}`;
}

/**
 * Throws already-at-work unless the operation that holds the lock has ended or is gone. Throws record-rejected if its
 * journal doesn't show which is the case.
 */
async function assertFree(
  { records, clock }: LockOptions,
  { lock, entry }: { readonly lock: Lock; readonly entry: JournalEntry },
  current: Lease,
  call: Call,
): Promise<void> {
  const journal = await records.leases.get(journalName(current.owner), call);
  if (journal === undefined) return;
  const read = records.read(journals, journal);
  if (read.record?.phase === 'working') {
    const error = lockedError(lock, read.record, staleHolderHint(journal, clock));
    throw isSameRequest(read.record, entry) ? amendError(error, { isRepeat: true }) : error;
  }
  if (read.rejected === undefined || phaseOf(read) !== undefined) return;
  if (read.rejected.problem === 'unsigned' && (await isAbandoned(journal, records.leases, clock, call)))
    return;
  throw rejectedHolderError(lock, read.rejected);
}

/** Whether a person has sent their command again, as they may if the first one was slow to start. */
function isSameRequest(holder: JournalEntry, { actor, kind, locks }: JournalEntry): boolean {
  // A request takes its locks before it is saved as an operation.
  const isSameWork =
    holder.kind === requestKind || (holder.kind === kind && isDeepStrictEqual(holder.locks, locks));
  return holder.actor.id === actor.id && isSameWork;
}

function rejectedHolderError(lock: Lock, rejected: RejectedRecord): ChatelaineError {
  const wait =
    rejected.problem === 'unsigned'
      ? 'Another Chatelaine process may still be running that operation, so try again in a few minutes.'
      : 'If an upgrade is in progress, try again when it has finished.';
  return new ChatelaineError({
    code: 'record-rejected',
    activity: lock.what,
    problem: `another operation holds the lock. Chatelaine can’t check on that operation, because ${describeRejected(rejected)}`,
    state: 'Nothing was changed by this request.',
    next: `${wait} ${remedyFor(rejected).replace(/^Upgrade/, 'Otherwise, upgrade')}`,
  });
}

function lockedError(lock: Lock, entry?: JournalEntry, silent?: string): ChatelaineError {
  const what = entry?.locks.find(({ key }) => key === lock.key)?.what ?? lock.what;
  return new ChatelaineError({
    code: 'already-at-work',
    activity: lock.what,
    problem:
      entry === undefined
        ? 'another operation is changing it right now'
        : `@${entry.actor.name} is already ${what} (started ${entry.startedAt})`,
    state: 'Nothing was changed by this request.',
    next: silent ?? 'Wait for that operation to finish, then try again if you still need to.',
  });
}

/**
 * Returns a hint for users if the pod that runs the lock's operation looks dead. The check compares the wall clocks
 * of two machines, which may disagree, so it must never decide a takeover.
 */
function staleHolderHint(journal: Lease, clock: Clock): string | undefined {
  const silent = clock.now() - Date.parse(journal.renewTime);
  if (!(silent > 3000 * Math.max(journal.durationSeconds, 10))) return undefined;
  return `The bot pod running that operation has been unresponsive for ${describeDuration(silent)}. Another pod will resume the operation automatically. If no pod is running, start one. As a last resort, delete the Lease ${journal.name}.`;
}

/** Returns the ID of the running operation that holds a lock, if there is one. Throws Kubernetes errors. */
export async function findLockHolder(
  records: RecordStore,
  key: string,
  call: Call,
): Promise<string | undefined> {
  const lock = await records.leases.get(lockName(key), call);
  const journal = lock && (await records.leases.get(journalName(lock.owner), call));
  return journal && records.read(journals, journal).record?.phase === 'working' ? lock?.owner : undefined;
}

/** Returns those of the keys that a running operation has locked, with one request. Throws Kubernetes errors. */
export async function findLockedKeys(
  records: RecordStore,
  keys: readonly string[],
  call: Call,
): Promise<ReadonlySet<string>> {
  const leases = new Map((await records.listActive(call)).map((lease) => [lease.name, lease]));
  const isLocked = (key: string): boolean => {
    const lock = leases.get(lockName(key));
    const journal = lock && leases.get(journalName(lock.owner));
    return journal !== undefined && records.read(journals, journal).record?.phase === 'working';
  };
  return new Set(keys.filter(isLocked));
}

/** Releases the locks that this operation holds, and no others. Safe to repeat. */
export async function releaseLocks(
  { records: { leases } }: LockOptions,
  { id, entry, acquired }: LockOwner,
  call: Call,
): Promise<void> {
  for (const { key } of entry.locks) {
    const known = acquired.get(key);
    acquired.delete(key);
    if (known !== undefined && (await removeIfUnchanged(leases, known, call))) continue;
    const current = await leases.get(lockName(key), call);
    if (current?.owner === id) await removeIfUnchanged(leases, current, call);
  }
}

/** Returns false if the Lease has changed since it was read. */
function removeIfUnchanged(leases: Leases, lease: Lease, call: Call): Promise<boolean> {
  return leases.remove(lease, call).then(() => true, fallBackOn(['kubernetes-conflict'], false));
}
