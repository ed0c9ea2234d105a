/** Tests the checks and issuer entries that the configuration has gained, and reports them in one message. */

import { hash, randomUUID } from 'node:crypto';
import type { DailyTestOptions } from '../../../changes/login-checks/daily.ts';
import { backoff } from '../../../core/async/backoff.ts';
import type { Call } from '../../../core/async/call.ts';
import { viewOfMount } from '../../../core/ports/fleet.ts';
import type { MessageRef, ReplyTarget, Surface } from '../../../core/ports/surface.ts';
import { everyWhileLeading, type Loop } from '../../../engine/loops.ts';
import type { Fleet } from '../../../engine/operation.ts';
import type { RecordStore, StoredRecord } from '../../../engine/records/records.ts';
import { welcomedUsers } from '../welcome.ts';
import { newEntriesCard } from './card.ts';
import { type ConfiguredEntry, type EntryResult, hasFailed, isWorthRetrying } from './results.ts';
import { testEntries } from './test-entries.ts';

export interface NewEntryOptions extends Omit<DailyTestOptions, 'alert'> {
  readonly records: RecordStore;
  readonly surface: Surface;
  /** Absent if there is nobody to tell. The doctor still gets the results. */
  readonly place: ReplyTarget | undefined;
  /** Whether `init` made the installation. Otherwise, entries without a record are probably older than this release. */
  readonly isFromInit: boolean;
  readonly isReady: () => boolean;
}

/** The IDs of the entries that have been reported. Like the greeted users, they are stored as a list of strings. */
const reportedEntries = { ...welcomedUsers, instance: 'entries' };

const hourMs = 60 * 60_000;

/** An admin Secret can only be created after the first deployment, so the first retries come soon. They end after a day. */
const retries = { initialMs: 30_000, maxMs: hourMs, count: 30 };

export class NewEntryWatch {
  readonly #options: NewEntryOptions;
  readonly #all: readonly ConfiguredEntry[];
  readonly #results = new Map<ConfiguredEntry, EntryResult>();
  #message: MessageRef | undefined;
  #attempts = 0;
  #nextAt = 0;
  #hasTested: boolean;

  constructor(options: NewEntryOptions) {
    this.#options = options;
    this.#all = configuredEntries(options.fleet);
    this.#hasTested = this.#all.length === 0;
  }

  /** Whether the doctor has results for the new entries. */
  hasTested(): boolean {
    return this.#hasTested;
  }

  /** Returns no loop if there are no entries. */
  loops(isLeader: () => boolean): readonly Loop[] {
    if (this.#all.length === 0) return [];
    const { clock, isReady } = this.#options;
    return [
      everyWhileLeading(this.#options, {
        name: 'testing new checks and issuers',
        everyMs: 2_000,
        timeoutMs: hourMs,
        isLeader: () => clock.monotonic() >= this.#nextAt && isLeader() && isReady(),
        work: (call) => this.#attempt(call),
      }),
    ];
  }

  async #attempt(call: Call): Promise<void> {
    const attempt = this.#attempts;
    this.#attempts += 1;
    let isOpen = attempt < retries.count;
    try {
      isOpen = (await this.#run(call, isOpen)) && isOpen;
    } finally {
      this.#hasTested = true;
      const delayMs = isOpen ? backoff(retries, attempt) : Number.POSITIVE_INFINITY;
      this.#nextAt = this.#options.clock.monotonic() + delayMs;
    }
  }

  /** Returns whether another attempt could change a result. */
  async #run(call: Call, willRetry: boolean): Promise<boolean> {
    const records = this.#options.records.of(reportedEntries);
    const stored = await records.get(call);
    const reported = new Set(stored?.record);
    if (!isUnreadable(stored)) await this.#testOpen(reported, call);
    if (this.#results.size === 0) return false;
    const isNews = this.#isNews(stored !== undefined);
    if (isNews) await this.#report(call, willRetry);
    // The next leader takes over the entries that are still open.
    const open = isNews && willRetry ? this.#all.filter((each) => this.#isOpen(each, reported)) : [];
    await records.save(
      stored,
      this.#all.flatMap((each) => (open.includes(each) ? [] : each.id)),
      call,
    );
    return open.length > 0;
  }

  #isNews(hasRecord: boolean): boolean {
    return hasRecord || this.#options.isFromInit || [...this.#results.values()].some(hasFailed);
  }

  #isOpen(entry: ConfiguredEntry, reported: ReadonlySet<string>): boolean {
    return this.#results.has(entry) ? isWorthRetrying(this.#results.get(entry)) : !reported.has(entry.id);
  }

  async #testOpen(reported: ReadonlySet<string>, call: Call): Promise<void> {
    const open = this.#all.filter((each) => this.#isOpen(each, reported));
    if (open.length === 0) return;
    const results = await testEntries({ options: this.#options, id: randomUUID(), call }, open);
    for (const [entry, result] of results) this.#results.set(entry, result);
  }

  /** A leader that takes over finds the message by its name. */
  async #report(call: Call, willRetry: boolean): Promise<void> {
    const { surface, place } = this.#options;
    if (place === undefined) return;
    const card = newEntriesCard(this.#results, willRetry);
    const name = `entries-${digestOf(this.#all.map(({ id }) => id))}`;
    if (this.#message === undefined) this.#message = await surface.show(place, card, call, name);
    else await surface.update(this.#message, card, { final: true, reopen: true }, call);
  }
}

/** A later release has written the record, so this one can't tell which entries are new. */
function isUnreadable(stored: StoredRecord<unknown> | undefined): boolean {
  return stored?.rejected?.problem === 'unreadable';
}

function configuredEntries(fleet: Fleet): readonly ConfiguredEntry[] {
  return fleet.mounts.flatMap((mount): readonly ConfiguredEntry[] => {
    const view = fleet.viewOf(viewOfMount(mount));
    const idOf = (item: object): string => digestOf([mount.vault, mount.mount, item]);
    const { logins, issuers } = view.worker ?? {};
    return [
      ...(logins?.checks ?? []).map((check) => ({ id: idOf(check), view, check })),
      ...(issuers?.entries ?? []).map((entry) => ({ id: idOf(entry), view, entry })),
    ];
  });
}

function digestOf(fields: readonly unknown[]): string {
  return hash('sha256', JSON.stringify(fields), 'hex').slice(0, 12);
}
