import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { Backoff } from '../core/backoff.ts';
import { backoff } from '../core/backoff.ts';
import type { Call, Clock } from '../core/call.ts';
import { ChatelaineError, isKnownError, isTransient } from '../core/errors.ts';
import { StoredActor } from '../core/names.ts';
import { describeDuration } from '../core/time.ts';
import type { Lease, NewLease } from '../ports/leases.ts';
import { isAbandoned } from './abandoned-journal.ts';
import type { ReadRecord, RecordKind, RecordStore } from './records.ts';
import { isFromTerminal, labelsFor } from './records.ts';
import type { RejectedRecord } from './rejected-record.ts';
import { describeRejected, remedyFor } from './rejected-record.ts';

export interface JournalOptions {
  readonly records: RecordStore;
  readonly clock: Clock;
  /** Identifies this process. Never used again by a later one. */
  readonly holder: string;
  readonly durationSeconds: number;
  /** How long to retry creating a journal while the API server is unavailable. */
  readonly createTimeoutMs?: number;
}

const writeBackoff: Backoff = { initialMs: 100, maxMs: 1_000 };

const strings = z.record(z.string(), z.string());

/**
 * Everything that another replica needs to continue an operation, and no secret value. Somebody can put back
 * an old version of it, so the actor's right is checked again whenever a replica continues the operation.
 */
export const JournalEntry = z.strictObject({
  kind: z.string(),
  requestId: z.string(),
  actor: StoredActor,
  replyTo: strings,
  startedAt: z.iso.datetime(),
  locks: z.array(z.strictObject({ key: z.string(), what: z.string() })),
  /** The step to run next. */
  step: z.int().min(0),
  /** ended: only the locks are to be released and the last card to be shown. closed: that was done, too. */
  phase: z.enum(['working', 'ended', 'closed']),
  takenOver: z.int().min(0),
  tookMs: z.number().optional(),
  fault: z
    .strictObject({
      code: z.string(),
      doing: z.string(),
      wrong: z.string(),
      state: z.string(),
      next: z.string(),
    })
    .optional(),
  messageRef: strings.optional(),
  continues: z.string().optional(),
  state: z.record(z.string(), z.unknown()),
});

export type JournalEntry = z.infer<typeof JournalEntry>;

export const journals: RecordKind<JournalEntry> = {
  role: 'journal',
  schema: JournalEntry,
  terminalMaySign: isFromTerminal,
};

/**
 * An operation's journal, held as a Lease by the replica that works on it.
 *
 * The threat is a replica that was paused past its lease and wakes up after another has taken over. Every
 * save carries the resourceVersion of the last one, so the API server refuses it (409) once somebody else has
 * written. And a replica that could not renew for most of the lease's duration, by a clock that keeps running
 * while the process is paused, gives up before another may take over.
 */
export class Journal {
  readonly #options: JournalOptions;
  readonly #lost = new AbortController();
  #lease: Lease;
  #entry: JournalEntry;
  #renewedAt: number;
  /** When the first write was sent whose answer is still missing: any since then may have succeeded. */
  #unansweredSince: number | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #keeping: AbortController | undefined;
  #removed = false;

  private constructor(options: JournalOptions, lease: Lease, entry: JournalEntry, renewedAt: number) {
    this.#options = options;
    this.#lease = lease;
    this.#entry = entry;
    this.#renewedAt = renewedAt;
  }

  /** Begins a journal. Throws kubernetes-conflict if this id has one: the same request, delivered twice. */
  static async begin(options: JournalOptions, id: string, entry: JournalEntry, call: Call): Promise<Journal> {
    const at = options.clock.monotonic();
    const { records, holder, durationSeconds } = options;
    const lease = {
      name: journalName(id),
      labels: {},
      annotations: {},
      holder,
      durationSeconds,
      renewTime: records.timestamp(),
      transitions: 0,
    };
    const created = await createOrFind(options, records.encode(journals, lease, entry), call);
    return new Journal(options, created, entry, at);
  }

  /** Takes over the journal of a replica that is gone. Throws kubernetes-conflict if another was faster. */
  static async takeOver(options: JournalOptions, lease: Lease, call: Call): Promise<Journal> {
    const { records, holder, durationSeconds } = options;
    const before = records.decode(journals, lease);
    const entry = { ...before, takenOver: before.takenOver + 1 };
    const at = options.clock.monotonic();
    const held = {
      ...lease,
      holder,
      durationSeconds,
      renewTime: records.timestamp(),
      transitions: lease.transitions + 1,
    };
    const taken = await records.leases.replace(records.encode(journals, held, entry, lease), call);
    return new Journal(options, taken, entry, at);
  }

  /** The operation's id. */
  get id(): string {
    return this.#lease.name.slice(journalName('').length);
  }

  get entry(): JournalEntry {
    return this.#entry;
  }

  /** Aborts with lease-lost as soon as this replica may no longer work on the operation. */
  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /** Whether this replica may still work on the operation, even if it was just paused. */
  get isHeld(): boolean {
    return !this.#lost.signal.aborted && this.#silent() <= this.#mostSilent();
  }

  /** Throws lease-lost unless this replica may still work on the operation, even if it was just paused. */
  assertHeld(): void {
    if (this.#lost.signal.aborted) throw this.#lost.signal.reason as Error;
    if (this.#silent() > this.#mostSilent()) throw this.#loseSilent();
  }

  /** Whether somebody removed the Lease while this replica held it: then nobody else can continue it. */
  get removed(): boolean {
    return this.#removed;
  }

  /** Renews the lease in the background until `stopRenewing`. Safe to repeat. */
  startRenewing(call: Call): void {
    this.stopRenewing();
    this.#keeping = new AbortController();
    void this.#renew(call, this.#keeping.signal);
    void this.#watch(this.#keeping.signal);
  }

  stopRenewing(): void {
    this.#keeping?.abort(new Error('it is kept no longer'));
  }

  async #renew(call: Call, signal: AbortSignal): Promise<void> {
    while (await this.#sleep((this.#options.durationSeconds * 1000) / 3, signal)) {
      this.save({}, call).catch(() => undefined);
    }
  }

  /** A renewal that hangs must not keep this replica at work for longer than it holds the lease. */
  async #watch(signal: AbortSignal): Promise<void> {
    for (;;) {
      const left = this.#mostSilent() - this.#silent();
      if (left < 0) {
        this.#loseSilent();
        return;
      }
      if (!(await this.#sleep(left + 1, signal))) return;
    }
  }

  /** False if the signal ended it. */
  #sleep(milliseconds: number, signal: AbortSignal): Promise<boolean> {
    return this.#options.clock.sleep(milliseconds, signal).then(
      () => true,
      () => false,
    );
  }

  /**
   * Saves a change, and retries for as long as this replica holds the lease. Resolves once the API server has
   * the change and this replica still holds the lease. Throws only lease-lost, or the call's abort reason.
   */
  save(change: Partial<JournalEntry>, call: Call): Promise<void> {
    return this.#enqueue(async () => {
      const entry = { ...this.#entry, ...change };
      await this.#write(entry, call);
      // Not `entry`: `updateUnsaved` may have been called meanwhile.
      this.#entry = { ...this.#entry, ...change };
    });
  }

  /** Notes a change for the next save, such as a finished step: running it again would do no harm. */
  updateUnsaved(change: Partial<JournalEntry>): void {
    this.#entry = { ...this.#entry, ...change };
  }

  /** Releases the operation at shutdown, so that no other replica has to wait for the lease to expire. */
  async release(call: Call): Promise<void> {
    this.stopRenewing();
    if (this.#entry.phase === 'closed') return;
    await this.#enqueue(() =>
      // With what was noted but not saved, such as where a card was shown: otherwise there would be another.
      this.#write(this.#entry, call, ''),
    ).catch(() => undefined);
  }

  /**
   * Reads the stored entry, even if another replica holds it; undefined if it is gone. Throws what `get`
   * throws, and record-rejected.
   */
  async readStored(call: Call): Promise<JournalEntry | undefined> {
    const { records } = this.#options;
    const lease = await records.leases.get(this.#lease.name, call);
    return lease === undefined ? undefined : records.decode(journals, lease);
  }

  /** Removes the journal of an operation that could not start. */
  async remove(call: Call): Promise<void> {
    this.stopRenewing();
    await this.#enqueue(() => this.#options.records.leases.remove(this.#lease, call));
  }

  #enqueue(task: () => Promise<void>): Promise<void> {
    const result = this.#queue.then(task);
    this.#queue = result.catch(() => undefined);
    return result;
  }

  async #write(entry: JournalEntry, call: Call, holder = this.#lease.holder): Promise<void> {
    const signal = AbortSignal.any([call.signal, this.signal]);
    for (let retry = 0; ; retry += 1) {
      this.assertHeld();
      if (await this.#tryToWrite(entry, holder, { ...call, signal })) return;
      await this.#options.clock.sleep(backoff(writeBackoff, retry), signal);
    }
  }

  /**
   * Returns false if the write has to be retried, as it is after any other error of the API server: without
   * its journal the operation can't continue.
   */
  async #tryToWrite(entry: JournalEntry, holder: string, call: Call): Promise<boolean> {
    const { clock, records } = this.#options;
    const at = clock.monotonic();
    this.#unansweredSince ??= at;
    const lease = { ...this.#lease, holder, renewTime: records.timestamp() };
    const wanted = records.encode(journals, lease, entry, this.#lease);
    try {
      this.#lease = await records.leases.replace(wanted, call);
    } catch (error) {
      if (call.signal.aborted) throw call.signal.reason as Error;
      if (isKnownError(error, 'kubernetes-missing')) throw this.#gone();
      if (isKnownError(error, 'kubernetes-conflict')) return this.#landed(wanted, call);
      if (isKnownError(error)) return false;
      throw error;
    }
    this.#setRenewed(at);
    return true;
  }

  #setRenewed(at: number): void {
    this.#renewedAt = at;
    this.#unansweredSince = undefined;
    // If the process was paused after the answer came, another replica may have taken over.
    this.assertHeld();
  }

  /**
   * After a conflict: true if the write had succeeded and only its answer was lost, false if something else
   * about the Lease changed and it is still ours (the write is retried). Throws lease-lost otherwise.
   */
  async #landed(wanted: Lease, call: Call): Promise<boolean> {
    const read = await this.#read(wanted.name, call);
    if (read === undefined) return false;
    const { current } = read;
    if (current === undefined) throw this.#gone();
    if (!this.#isOurs(current, wanted)) throw this.#lose('another replica has gone on with it');
    // A renewal changes nothing else. Others take over if this time stays the same.
    const isRenewed = current.renewTime !== this.#lease.renewTime;
    const isSame = isDeepStrictEqual(current.annotations, wanted.annotations);
    this.#lease = current;
    if (!isRenewed || !isSame || current.holder !== wanted.holder) return false;
    this.#setRenewed(this.#unansweredSince ?? this.#renewedAt);
    return true;
  }

  #isOurs(current: Lease, wanted: Lease): boolean {
    const isHeld = current.holder === wanted.holder || current.holder === this.#options.holder;
    return isHeld && current.uid === wanted.uid && current.transitions === wanted.transitions;
  }

  /** Undefined if the API server could not answer. */
  async #read(name: string, call: Call): Promise<{ readonly current: Lease | undefined } | undefined> {
    try {
      return { current: await this.#options.records.leases.get(name, call) };
    } catch (error) {
      if (call.signal.aborted) throw call.signal.reason as Error;
      if (isKnownError(error)) return undefined;
      throw error;
    }
  }

  #silent(): number {
    return this.#options.clock.monotonic() - this.#renewedAt;
  }

  /** 70 % of the duration: others may take over at 100 % of it, counted from a later moment. */
  #mostSilent(): number {
    return this.#options.durationSeconds * 700;
  }

  /** If we still held it, somebody removed it. If not, another replica may have ended the operation. */
  #gone(): ChatelaineError {
    this.#removed = this.#silent() <= this.#mostSilent();
    return this.#lose('somebody removed its journal');
  }

  #loseSilent(): ChatelaineError {
    return this.#lose(`it could not be renewed for ${Math.round(this.#silent())} ms`);
  }

  #lose(why: string): ChatelaineError {
    this.stopRenewing();
    const error = new ChatelaineError({
      code: 'lease-lost',
      doing: `holding ${this.#lease.name}`,
      wrong: why,
      state: 'This replica does nothing more about it; another goes on from the journal.',
      next: 'Nothing needs to be done.',
    });
    this.#lost.abort(error);
    return error;
  }
}

/** People are waiting. */
const usualCreateTimeoutMs = 5_000;

const createPauseMs = 200;

/**
 * Creates a Lease, or finds the one that an earlier attempt created if its answer was lost. Giving up then
 * would tell people that nothing was changed, while another replica begins the work a moment later.
 */
async function createOrFind(
  { records, clock, createTimeoutMs = usualCreateTimeoutMs }: JournalOptions,
  lease: NewLease,
  call: Call,
): Promise<Lease> {
  const until = clock.monotonic() + createTimeoutMs;
  for (let isRepeated = false; ; isRepeated = true) {
    try {
      const found = isRepeated ? await findOwn(records, lease, call) : undefined;
      return found ?? (await records.leases.create(lease, call));
    } catch (error) {
      // An earlier attempt may arrive late, after we looked for it.
      const isOpen = isTransient(error) || (isRepeated && isKnownError(error, 'kubernetes-conflict'));
      if (!isOpen || clock.monotonic() > until) throw error;
    }
    await clock.sleep(createPauseMs, call.signal);
  }
}

/** Nobody else uses this holder, and no other request has this text. */
async function findOwn({ leases }: RecordStore, lease: NewLease, call: Call): Promise<Lease | undefined> {
  const found = await leases.get(lease.name, call);
  const isOurs = found?.holder === lease.holder && isDeepStrictEqual(found.annotations, lease.annotations);
  return isOurs ? found : undefined;
}

/** The Lease's name for an operation's id. */
export function journalName(id: string): string {
  return `op-${id}`;
}

/** open: the operation has yet to show its last card. unknown: its journal is unsigned or unreadable. */
export type JournalState = 'open' | 'closed' | 'missing' | 'unknown';

/** Throws what Leases throw. */
export async function readJournalState(records: RecordStore, id: string, call: Call): Promise<JournalState> {
  const lease = await records.leases.get(journalName(id), call);
  if (lease === undefined) return 'missing';
  const phase = phaseOf(records.readAndLog(journals, lease));
  if (phase === undefined) return 'unknown';
  return phase === 'closed' ? 'closed' : 'open';
}

const FinishedEntry = z.object({ phase: z.enum(['ended', 'closed']) });

/**
 * Undefined for a rejected journal, unless it is signed and says that its operation has finished: those two
 * phases keep their meaning in every format.
 */
export function phaseOf({ record, rejected }: ReadRecord<JournalEntry>): JournalEntry['phase'] | undefined {
  if (rejected?.problem !== 'unreadable') return record?.phase;
  return FinishedEntry.safeParse(rejected.readContent()).data?.phase;
}

export interface LockOptions {
  readonly records: RecordStore;
  readonly clock: Clock;
}

/** Takes every lock of an operation, or none: throws already-at-work with who holds it. Safe to repeat. */
export async function acquireLocks(
  options: LockOptions,
  id: string,
  entry: JournalEntry,
  call: Call,
): Promise<void> {
  try {
    for (const lock of entry.locks) await acquire(options, lock, { id, entry }, call);
  } catch (error) {
    // After any other fault it is tried again: an operation that was taken over half-way must not lose its locks by that.
    if (isKnownError(error, 'already-at-work'))
      await releaseLocks(options, id, entry, call).catch(() => undefined);
    throw error;
  }
}

interface Lock {
  readonly key: string;
  readonly what: string;
}

interface Holder {
  readonly id: string;
  readonly entry: JournalEntry;
}

/*
 * Each secret has a Lease as its lock. An operation holds it, not a replica, so a replica that takes over the
 * operation already has the lock. It therefore needs no renewal of its own, and counts as free once the
 * operation's journal has ended or is gone.
 */

export const lockRole = 'lock';

async function acquire(options: LockOptions, lock: Lock, holder: Holder, call: Call): Promise<void> {
  const wanted = {
    name: lockName(lock.key),
    labels: labelsFor(lockRole),
    annotations: {},
    holder: holder.id,
    durationSeconds: 3600,
    renewTime: options.records.timestamp(),
    transitions: 0,
  };
  for (let attempt = 0; attempt < 5; attempt += 1) {
    try {
      await options.records.leases.create(wanted, call);
      return;
    } catch (error) {
      if (!isKnownError(error, 'kubernetes-conflict')) throw error;
    }
    const current = await options.records.leases.get(wanted.name, call);
    if (current === undefined) continue;
    if (current.holder === holder.id) return;
    await assertFree(options, lock, current, call);
    try {
      await options.records.leases.replace(
        { ...current, ...wanted, transitions: current.transitions + 1 },
        call,
      );
      return;
    } catch (error) {
      if (!isKnownError(error, 'kubernetes-conflict', 'kubernetes-missing')) throw error;
    }
  }
  throw atWork(lock);
}

/** `lock-` and a hash: a path has characters that a name can't have, and says more than a name should. */
function lockName(key: string): string {
  return `lock-${createHash('sha256').update(key).digest('hex').slice(0, 32)}`;
}

/**
 * Throws already-at-work unless the operation that holds the lock has ended or is gone, and record-rejected
 * if its journal doesn't tell.
 */
async function assertFree(
  { records, clock }: LockOptions,
  lock: Lock,
  current: Lease,
  call: Call,
): Promise<void> {
  const journal = await records.leases.get(journalName(current.holder), call);
  if (journal === undefined) return;
  const read = records.read(journals, journal);
  if (read.record?.phase === 'working') throw atWork(lock, read.record, silentWords(journal, clock));
  if (read.rejected === undefined || phaseOf(read) !== undefined) return;
  if (read.rejected.problem === 'unsigned' && (await isAbandoned(journal, records.leases, clock, call)))
    return;
  throw lockedByRejected(lock, read.rejected);
}

function lockedByRejected(lock: Lock, rejected: RejectedRecord): ChatelaineError {
  const wait =
    rejected.problem === 'unsigned'
      ? 'An older release may still be working on it, so try again in a few minutes.'
      : 'If an upgrade is in progress, try again when it has finished.';
  return new ChatelaineError({
    code: 'record-rejected',
    doing: lock.what,
    wrong: `another operation holds the lock, and ${describeRejected(rejected)}`,
    state: 'This request changed nothing.',
    next: `${wait} ${remedyFor(rejected)}`,
  });
}

function atWork(lock: Lock, entry?: JournalEntry, silent?: string): ChatelaineError {
  const what = entry?.locks.find(({ key }) => key === lock.key)?.what ?? lock.what;
  return new ChatelaineError({
    code: 'already-at-work',
    doing: lock.what,
    wrong:
      entry === undefined
        ? 'somebody else is changing it right now'
        : `@${entry.actor.name} is ${what} right now, since ${entry.startedAt}`,
    state: 'This request changed nothing.',
    next: silent ?? 'Wait until that is done, then ask again if it is still needed.',
  });
}

/** Only a hint for people: it compares the wall clocks of two machines, which no take-over relies on. */
function silentWords(journal: Lease, clock: Clock): string | undefined {
  const silent = clock.now() - Date.parse(journal.renewTime);
  if (!(silent > 3000 * Math.max(journal.durationSeconds, 10))) return undefined;
  return `Its replica has said nothing for ${describeDuration(silent)}. A bot that runs goes on with it by itself; while none does, start one, or as the last resort delete the Lease ${journal.name}.`;
}

/** Releases the locks that this operation holds, and no others. Safe to repeat. */
export async function releaseLocks(
  { records: { leases } }: LockOptions,
  id: string,
  entry: JournalEntry,
  call: Call,
): Promise<void> {
  for (const lock of entry.locks) {
    const current = await leases.get(lockName(lock.key), call);
    if (current?.holder !== id) continue;
    await leases.remove(current, call).catch((error: unknown) => {
      if (!isKnownError(error, 'kubernetes-conflict')) throw error;
    });
  }
}
