import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import type { Call, Clock } from '../core/call.ts';
import type { Card } from '../core/card.ts';
import { ChatelaineError } from '../core/errors.ts';
import type { Log } from '../core/log.ts';
import type { CardChange, MessageRef, OperationSurface, ReplyTarget } from '../ports/surface.ts';
import {
  noPreviewsOrMentions,
  type Posted,
  type PostedCard,
  type Poster,
  type SlackCall,
  SlackError,
  sendCard,
  slackFault,
  toSlackError,
} from './post.ts';

export interface CardSurface extends OperationSurface {
  /** Resolves when no edit is pending. */
  drained(): Promise<void>;
  /** Number of cards with a pending edit. */
  pending(): number;
}

/** The bot can't post in the channel. The person still gets the card as a direct message. */
const noAccessCodes = new Set([
  'not_in_channel',
  'channel_not_found',
  'is_archived',
  'restricted_action',
  'restricted_action_read_only_channel',
  'no_permission',
  'messages_tab_disabled',
]);

export interface Elsewhere {
  readonly channel: string;
  readonly user: string;
  /** Why Slack refused the card. */
  readonly code: string;
}

/** Said in the channel where somebody asked and would see nothing. */
export function elsewhereCard({ channel, code }: Elsewhere, botUser: string | undefined): Card {
  // Nobody can be invited into a conversation of two, and an archived channel takes no messages.
  const canInvite =
    ['not_in_channel', 'channel_not_found'].includes(code) &&
    !channel.startsWith('D') &&
    botUser !== undefined;
  return {
    state: 'info',
    title: 'The answer is in your direct messages with me',
    lines: canInvite
      ? [
          [
            'To have it here next time, add ',
            { person: { id: botUser, name: 'Chatelaine', surface: 'slack' } },
            ' to this channel.',
          ],
        ]
      : [],
  };
}

/** `thread`: the message above it, if it is a reply itself. */
const SlackMessageRef = z.object({
  channel: z.string().min(1),
  ts: z.string().min(1),
  thread: z.string().min(1).optional(),
});

function editKey({ channel, ts }: Posted): string {
  return JSON.stringify({ channel, ts });
}

/** Posts the cards of operations and edits them in place. All edits share one rate limit. */
export function createCardSurface(options: {
  readonly call: SlackCall;
  readonly poster: Poster;
  readonly clock: Clock;
  readonly log: Log;
  readonly editsPerMinute: number;
  /** Told when a card went to the person, since the bot can't post where they asked. */
  readonly onElsewhere?: (asked: Elsewhere) => void;
}): CardSurface {
  const { call, poster, clock, log } = options;
  const queue = new EditQueue({
    budget: createEditBudget(options.editsPerMinute, () => clock.monotonic()),
    clock,
    log,
    async send(key, card) {
      const { channel, ts } = JSON.parse(key) as Posted;
      await sendCard(card, (message) =>
        call('chat.update', { channel, ts, ...message, ...noPreviewsOrMentions }),
      );
    },
  });
  const post = async (
    { channel, user, message, thread = message }: SlackReplyTarget,
    card: Card,
    { signal }: Call,
    name: string | undefined,
  ): Promise<PostedCard> => {
    if (channel === undefined) {
      if (user === undefined) throw foreignTarget();
      return poster.postToPerson(user, card, signal, { name, thread });
    }
    return poster.post(channel, card, signal, { name, thread }).catch(async (error: unknown) => {
      const { code } = toSlackError(error);
      if (user === undefined || !noAccessCodes.has(code)) throw error;
      const posted = await poster.postToPerson(user, card, signal, { name });
      options.onElsewhere?.({ channel, user, code });
      return posted;
    });
  };
  return {
    async show(target, card, call, name) {
      try {
        const place = readReplyTarget(target);
        const { isOutdated, ...shown } = await post(place, card, call, name);
        const key = editKey(shown);
        // It was posted before, and shows an earlier card. Whoever shows a last one closes its journal once this resolves.
        if (isOutdated && card.state === 'working') queue.update(key, card, { reopen: true });
        else if (isOutdated)
          await waitForEdit(queue.finish(key, card, { isStillWanted: () => !call.signal.aborted }), call);
        return shown;
      } catch (error) {
        if (error instanceof ChatelaineError) throw error;
        throw slackFault(
          toSlackError(error),
          'showing the card in Slack',
          'The work goes on without a card.',
        );
      }
    },
    async update(shown, card, change, call) {
      const ref = SlackMessageRef.safeParse(shown);
      if (!ref.success) throw foreignTarget();
      const key = editKey(ref.data);
      if (change.final) await waitForEdit(queue.finish(key, card, change), call);
      else queue.update(key, card, change);
    },
    async remove(shown) {
      const ref = SlackMessageRef.safeParse(shown);
      if (!ref.success) throw foreignTarget();
      const { channel, ts } = ref.data;
      await call('chat.delete', { channel, ts }).catch((error: unknown) => {
        if (toSlackError(error).code === 'message_not_found') return;
        throw slackFault(
          toSlackError(error),
          'removing a card from Slack',
          'It says that work goes on which another card shows.',
        );
      });
    },
    async reply(shown, card, { signal }, name) {
      const ref = SlackMessageRef.safeParse(shown);
      if (!ref.success) throw foreignTarget();
      const { channel, ts, thread = ts } = ref.data;
      await poster.post(channel, card, signal, { thread, name }).catch((error: unknown) => {
        throw slackFault(
          toSlackError(error),
          'adding to a thread in Slack',
          'The message above it stays as it is.',
        );
      });
    },
    drained: () => queue.drained(),
    pending: () => queue.size,
  };
}

/**
 * Drops the cards of work that was started in a terminal and resumed here, as there is nowhere to show them.
 * The log has the result.
 */
export function slackCardsOnly(surface: OperationSurface): OperationSurface {
  const nowhere: MessageRef = { surface: 'none' };
  const isElsewhere = (message: MessageRef): boolean =>
    ['none', 'terminal'].includes(message['surface'] ?? '');
  return {
    show: (target, card, call, name) =>
      target['surface'] === 'slack' ? surface.show(target, card, call, name) : Promise.resolve(nowhere),
    update: (message, card, change, call) =>
      isElsewhere(message) ? Promise.resolve() : surface.update(message, card, change, call),
    remove: (message, call) => (isElsewhere(message) ? Promise.resolve() : surface.remove(message, call)),
    reply: (message, card, call, name) =>
      isElsewhere(message) ? Promise.resolve() : surface.reply(message, card, call, name),
  };
}

export interface EditQueueOptions {
  readonly budget: EditBudget;
  readonly clock: Clock;
  readonly log: Log;
  /** Sends one edit; throws `SlackError`. */
  readonly send: (key: string, card: Card) => Promise<void>;
}

/** The rate limit for edits, shared by all cards. It adapts to Slack's refusals. */
export interface EditBudget {
  /** Milliseconds until an edit may be sent. `last`: may use what is reserved for final states. */
  msUntilFree(last: boolean): number;
  /** Only one after a failure, to find out whether Slack is back. */
  maxConcurrent(): number;
  take(): void;
  /** Slack answered 429: all edits wait for that time, and the rate goes down. */
  rateLimited(retryAfterMs: number): void;
  /** Slack didn't answer: all edits wait, longer each time. */
  unanswered(): void;
  /** Slack accepted an edit: the rate recovers. */
  accepted(): void;
}

const maxPending = 2_000;

/**
 * The edits of all cards. Each card has one pending state, the newest. Final states go first, then the card
 * that has waited longest. Only one edit of a card is in flight at a time, so that an older state never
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
    this.#enqueue(key, card, false, change);
  }

  /**
   * Queues the final state. Resolves when Slack accepts it, or when it is dropped because too many edits are
   * pending. Throws `SlackError` if Slack refuses it or it is no longer wanted.
   */
  finish(key: string, card: Card, change: EditChange = {}): Promise<void> {
    this.#finished.set(key, true);
    return new Promise((resolve, reject) => {
      this.#enqueue(key, card, true, change).waiters.push({ resolve, reject });
    });
  }

  async drained(): Promise<void> {
    if (this.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#idleWaiters.push(resolve);
    });
  }

  #enqueue(key: string, card: Card, last: boolean, change: EditChange): Edit {
    const existing = this.#pending.get(key);
    const notBefore = this.#options.clock.monotonic() + batchingMs;
    const edit: Edit = existing ?? { key, card, last, change, notBefore, waiters: [] };
    edit.card = card;
    edit.change = change;
    edit.last ||= last;
    if (existing === undefined) this.#pending.set(key, edit);
    this.#dropOldest();
    if (last) this.#wakeUp();
    if (!this.#running) void this.#run();
    return edit;
  }

  /**
   * Threat: memory fills up while Slack is away for months. Drops the oldest intermediate state, or else the
   * oldest final one.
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

  /** In milliseconds. Undefined means: wait until something changes. */
  #waitFor({ last, notBefore }: Edit): number | undefined {
    const { budget, clock } = this.#options;
    if (this.#inFlight.size >= budget.maxConcurrent()) return undefined;
    const batched = last ? 0 : Math.ceil(notBefore - clock.monotonic());
    return Math.max(budget.msUntilFree(last), batched);
  }

  #next(): Edit | undefined {
    const free = [...this.#pending.values()].filter(({ key }) => !this.#inFlight.has(key));
    return free.find(({ last }) => last) ?? free[0];
  }

  /** Sleeps until the rate limit has room, a final state is queued or an edit ends. */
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
  change: EditChange;
  /** On the monotonic clock. Final states ignore it. */
  readonly notBefore: number;
  readonly waiters: Waiter[];
}

interface Waiter {
  resolve(): void;
  reject(error: unknown): void;
}

/**
 * States within this time are batched into one edit: nobody could read them one by one, and each would use up
 * part of Slack's limit and delay the very step that it reports.
 */
const batchingMs = 250;

const minPerMinute = 6;

/** How late edits can be, at most, once Slack is back. */
const maxPauseMs = 10_000;

/**
 * A token bucket. A quarter of a minute's edits can go at once, and half of these are reserved for final
 * states. At 40 a minute, even the first minute with its burst stays within Slack's 50.
 */
export function createEditBudget(perMinute: number, now: () => number): EditBudget {
  const capacity = Math.max(2, Math.floor(perMinute / 4));
  const reserved = Math.floor(capacity / 2);
  let rate = perMinute;
  let tokens = capacity;
  let refilledAt = now();
  let pausedUntil = 0;
  let failures = 0;

  function refill(): void {
    const at = now();
    tokens = Math.min(capacity, tokens + ((at - refilledAt) * rate) / 60_000);
    refilledAt = at;
  }

  return {
    msUntilFree(last) {
      refill();
      const missing = (last ? 1 : 1 + reserved) - tokens;
      // One more millisecond: a wait that was rounded down would end too early, again and again.
      const forToken = missing <= 0 ? 0 : Math.ceil((missing * 60_000) / rate) + 1;
      return Math.max(forToken, Math.ceil(pausedUntil - now()), 0);
    },
    maxConcurrent: () => (failures > 0 ? 1 : 4),
    take() {
      refill();
      tokens -= 1;
    },
    rateLimited(retryAfterMs) {
      pausedUntil = Math.max(pausedUntil, now() + retryAfterMs);
      rate = Math.max(minPerMinute, rate * 0.75);
      refill();
      tokens = Math.min(tokens, 1);
    },
    unanswered() {
      pausedUntil = Math.max(pausedUntil, now() + Math.min(maxPauseMs, 500 * 2 ** failures));
      failures = Math.min(failures + 1, 10);
    },
    accepted() {
      failures = 0;
      rate = Math.min(perMinute, rate + perMinute / 40);
    },
  };
}

/** A reply target as stored in journals. */
const SlackReplyTarget = z.object({
  surface: z.literal('slack'),
  /** Absent if the request didn't come from a channel: the person gets the card directly. */
  channel: z.string().min(1).optional(),
  /** Absent for alerts. */
  user: z.string().min(1).optional(),
  /** The thread in which somebody asked. */
  thread: z.string().min(1).optional(),
  /** The message that asked, if it stands in the channel itself: it gets a thread. */
  message: z.string().min(1).optional(),
});

type SlackReplyTarget = z.infer<typeof SlackReplyTarget>;

function readReplyTarget(target: ReplyTarget): SlackReplyTarget {
  const read = SlackReplyTarget.safeParse(target);
  if (read.success) return read.data;
  throw foreignTarget();
}

function foreignTarget(): ChatelaineError {
  return new ChatelaineError({
    code: 'slack-refused',
    doing: 'showing a card in Slack',
    wrong: 'this card doesn’t belong to Slack',
    state: 'The work goes on without a card.',
    next: '`/secret status` shows where things stand.',
  });
}

/** Waits until Slack has accepted a final state. If the caller gives up, the edit stays queued. */
async function waitForEdit(edit: Promise<void>, { signal }: Call): Promise<void> {
  const doing = 'showing the last state in Slack';
  let stop: (() => void) | undefined;
  const aborted = new Promise<never>((_, reject) => {
    stop = () =>
      reject(
        new ChatelaineError({
          code: 'slack-unreachable',
          doing,
          wrong: 'Slack hasn’t accepted the last update yet',
          state: 'The work has ended, but its card is out of date.',
          next: 'It is updated as soon as Slack accepts it.',
        }),
      );
    if (signal.aborted) stop();
    else signal.addEventListener('abort', stop, { once: true });
  });
  try {
    await Promise.race([edit, aborted]);
  } catch (error) {
    if (error instanceof ChatelaineError) throw error;
    throw slackFault(error as SlackError, doing, 'The work has ended, but its card is out of date.');
  } finally {
    if (stop !== undefined) signal.removeEventListener('abort', stop);
    edit.catch(() => undefined);
  }
}
