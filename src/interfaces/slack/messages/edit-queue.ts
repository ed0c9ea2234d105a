/** Queues the edits of the bot's Slack messages. */

import { LRUCache } from 'lru-cache';
import type { Card } from '../../../core/cards/card.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log.ts';
import type { CardChange } from '../../../core/ports/surface.ts';
import { SlackError, toSlackError } from '../api/errors.ts';
import type { EditRateLimit } from './edit-rate-limit.ts';

export interface EditQueueOptions {
  readonly budget: EditRateLimit;
  readonly clock: Clock;
  readonly log: Log;
  /** Sends one edit; throws `SlackError`. */
  readonly send: (key: string, card: Card) => Promise<void>;
}

const maxPending = 2_000;

/**
 * The edits of all cards. Each card has one pending state, the newest. Final states go first, then other results,
 * then the card that has waited longest. Only one edit of a card is in flight at a time, so that an older state never
 * overwrites a newer one. Edits are idempotent, so an edit without an answer is sent again: while Slack is
 * down, the newest state of each card is kept, and it is delivered when Slack is back.
 */
export class EditQueue {
  readonly #options: EditQueueOptions;
  readonly #pending = new Map<string, Edit>();
  readonly #inFlight = new Set<string>();
  /** Cards that have reached their final state. Intermediate states that arrive late must not undo it. */
  readonly #finished = new LRUCache<string, true>({ max: 5_000 });
  #running = false;
  #wake = new AbortController();
  #idleWaiters: (() => void)[] = [];

  constructor(options: EditQueueOptions) {
    this.#options = options;
  }

  /** Number of cards with a pending edit. */
  get size(): number {
    return this.#pending.size + this.#inFlight.size;
  }

  /** Queues an intermediate state. */
  update(key: string, card: Card, change: EditChange = {}): void {
    if (change.reopen === true) this.#finished.delete(key);
    else if (this.#finished.has(key) || this.#pending.get(key)?.last === true) return;
    this.#enqueue(key, card, change);
  }

  /**
   * Queues the final state. Resolves when Slack accepts it, or when it is dropped because too many edits are
   * pending. Throws `SlackError` if Slack refuses it or it is no longer wanted.
   */
  finish(key: string, card: Card, change: EditChange = {}): Promise<void> {
    this.#finished.set(key, true);
    return this.#enqueueAndWait(key, card, change);
  }

  /** Like `finish`, but later states may follow, as they do after a new post. */
  replace(key: string, card: Card, change: EditChange): Promise<void> {
    this.#finished.delete(key);
    return this.#enqueueAndWait(key, card, change);
  }

  #enqueueAndWait(key: string, card: Card, change: EditChange): Promise<void> {
    const waiter = Promise.withResolvers<void>();
    this.#enqueue(key, card, change, waiter);
    return waiter.promise;
  }

  async drained(): Promise<void> {
    if (this.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#idleWaiters.push(resolve);
    });
  }

  /** Only a state that may be final has a waiter. */
  #enqueue(key: string, card: Card, change: EditChange, waiter?: PromiseWithResolvers<void>): void {
    const last = waiter !== undefined;
    const existing = this.#pending.get(key);
    const notBefore = this.#options.clock.monotonic() + batchingMs;
    const edit: Edit = existing ?? { key, card, last, isUrgent: last, change, notBefore, waiters: [] };
    if (last) edit.waiters.push(waiter);
    edit.card = card;
    edit.change = change;
    edit.last ||= last;
    edit.isUrgent ||= last || change.isUrgent === true;
    if (existing === undefined) this.#pending.set(key, edit);
    this.#dropOldest();
    if (edit.isUrgent) this.#wakeUp();
    if (!this.#running) void this.#run();
  }

  /**
   * Drops the oldest intermediate state, or else the oldest final state. Threat: memory fills up if Slack is
   * unreachable for months.
   */
  #dropOldest(): void {
    if (this.#pending.size <= maxPending) return;
    const edits = [...this.#pending.values()];
    const oldest = edits.find(({ last }) => !last) ?? edits[0];
    if (oldest === undefined) return;
    this.#pending.delete(oldest.key);
    this.#options.log.warn({ count: maxPending }, 'edit dropped: too many are pending');
    for (const waiter of oldest.waiters) waiter.resolve();
  }

  async #run(): Promise<void> {
    this.#running = true;
    for (let next = this.#next(); next !== undefined; next = this.#next()) {
      const wait = this.#waitFor(next);
      if (wait === 0) this.#start(next);
      else await this.#sleep(wait);
    }
    this.#running = false;
    if (this.size === 0) for (const resolve of this.#idleWaiters.splice(0)) resolve();
  }

  /** Returns how many milliseconds the edit must wait, or undefined if it must wait for another edit to end. */
  #waitFor({ isUrgent, notBefore }: Edit): number | undefined {
    const { budget, clock } = this.#options;
    if (this.#inFlight.size >= budget.maxConcurrent()) return undefined;
    const batched = isUrgent ? 0 : Math.ceil(notBefore - clock.monotonic());
    return Math.max(budget.msUntilFree(isUrgent), batched);
  }

  #next(): Edit | undefined {
    const free = [...this.#pending.values()].filter(({ key }) => !this.#inFlight.has(key));
    return free.find(({ last }) => last) ?? free.find(({ isUrgent }) => isUrgent) ?? free[0];
  }

  /** Sleeps until the rate limit has room, an urgent edit is queued or an edit ends. */
  async #sleep(milliseconds = 60_000): Promise<void> {
    this.#wake = new AbortController();
    await this.#options.clock.sleep(milliseconds, this.#wake.signal).catch(() => undefined);
  }

  #wakeUp(): void {
    this.#wake.abort(new Error('woken'));
  }

  #start(edit: Edit): void {
    this.#pending.delete(edit.key);
    if (!isWanted(edit)) {
      this.#finished.delete(edit.key);
      const slackError = new SlackError('unsent', 'not_wanted');
      for (const waiter of edit.waiters) waiter.reject(slackError);
      return;
    }
    this.#inFlight.add(edit.key);
    this.#options.budget.take();
    void this.#send(edit).finally(() => {
      this.#inFlight.delete(edit.key);
      if (!isWanted(edit)) edit.change.onOutdated?.();
      this.#wakeUp();
      if (!this.#running) void this.#run();
    });
  }

  async #send(edit: Edit): Promise<void> {
    const { budget, send } = this.#options;
    try {
      await send(edit.key, edit.card);
      budget.accepted();
      for (const waiter of edit.waiters) waiter.resolve();
    } catch (error) {
      const slackError = toSlackError(error);
      if (slackError.kind === 'refused') {
        for (const waiter of edit.waiters) waiter.reject(slackError);
        this.#options.log.warn({ code: slackError.code }, 'edit refused by Slack');
        return;
      }
      if (slackError.kind === 'limited') budget.rateLimited(slackError.retryAfterMs);
      else budget.unanswered();
      this.#requeue(edit);
    }
  }

  /** Queues an edit again. If a newer state is already pending, the waiters wait for that one instead. */
  #requeue(edit: Edit): void {
    const newer = this.#pending.get(edit.key);
    if (newer === undefined) this.#pending.set(edit.key, edit);
    else newer.waiters.push(...edit.waiters);
  }
}

type EditChange = Partial<CardChange>;

function isWanted({ change }: Edit): boolean {
  return change.isStillWanted?.() !== false;
}

interface Edit {
  readonly key: string;
  card: Card;
  last: boolean;
  /** Whether the edit shows a result, as every final state does. */
  isUrgent: boolean;
  change: EditChange;
  /** The earliest time to send the edit, on the monotonic clock. An urgent edit is sent without waiting for it. */
  readonly notBefore: number;
  readonly waiters: PromiseWithResolvers<void>[];
}

/**
 * Changes to a card within this time are batched into one edit. Nobody could read them one by one, and each edit
 * would use up part of the Slack rate limit and delay the step that it reports.
 */
const batchingMs = 250;
