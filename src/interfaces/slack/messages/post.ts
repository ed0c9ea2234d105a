/** Posts new Slack messages without creating duplicates. */

import { createHash, randomUUID } from 'node:crypto';
import { z } from 'zod';
import { backoff } from '../../../core/async/backoff.ts';
import type { Card } from '../../../core/cards/card.ts';
import type { Clock } from '../../../core/clock.ts';
import type { SlackCall } from '../api/client.ts';
import { SlackError, toSlackError } from '../api/errors.ts';
import { renderCard, renderFallback, type SlackMessage } from '../render/render.ts';

/** Slack replaces emoji with their codes. These are the emoji that show a card's state. */
const emojiByCode: Readonly<Record<string, string>> = {
  ':arrows_counterclockwise:': '🔄',
  ':hourglass_flowing_sand:': '⏳',
  ':white_check_mark:': '✅',
  ':large_orange_circle:': '🟠',
  ':red_circle:': '🔴',
};

export interface Poster {
  /** Posts a card in a channel. Throws `SlackError`. */
  post(channel: string, card: Card, signal: AbortSignal, options?: PostOptions): Promise<PostedCard>;
  /** Posts a card as a direct message. Throws `SlackError`. */
  postToPerson(user: string, card: Card, signal: AbortSignal, options?: PostOptions): Promise<PostedCard>;
}

interface PostOptions {
  /** Posts in this message's thread. */
  readonly thread?: string | undefined;
  /** Posting again under the same name yields the same message. */
  readonly name?: string | undefined;
}

export interface PostedCard extends Posted {
  /** The parent message, if this one is in a thread. */
  readonly thread?: string;
  /** The message had been posted before, and shows an earlier card. */
  readonly isOutdated: boolean;
}

interface PostTarget extends ThreadTarget {
  readonly channel: string;
}

interface RetryWindow {
  /** When the post was requested, by the monotonic clock. */
  readonly since: number;
  readonly signal: AbortSignal;
  readonly name?: string | undefined;
}

const Posted = z.object({ channel: z.string(), ts: z.string() });

export type Posted = z.infer<typeof Posted>;

/** Slack's servers must not fetch links that a card quotes, or turn names in it into mentions. */
export const noPreviewsOrMentions = {
  unfurl_links: false,
  unfurl_media: false,
  parse: 'none',
  link_names: false,
} as const;

/** How long a post may wait and be retried, by kind of error, before the work goes on without a card. */
const maxWaitMs = { limited: 60_000, unsent: 15_000, unanswered: 15_000, refused: -1 } as const;

/**
 * Derives a message ID that makes a post safe to retry: Slack posts one message per ID, and answers a repeated
 * request with the first message. Slack's documentation mentions the ID only in two errors of chat.postMessage, so
 * the bot doesn't fully rely on it. An unanswered post is retried only once, which gives at most one duplicate if
 * Slack ignores the ID.
 */
function messageId(target: PostTarget, name: string = randomUUID()): string {
  const hex = createHash('sha256')
    .update(JSON.stringify([target, name]))
    .digest('hex');
  const parts = [hex.slice(0, 8), hex.slice(8, 12), `4${hex.slice(13, 16)}`, `8${hex.slice(17, 20)}`];
  return [...parts, hex.slice(20, 32)].join('-');
}

const maxUnanswered = 2;

const Message = z.object({ message: z.object({ text: z.string() }) });

/** Whether Slack returned an existing message that shows a different card. */
function showsDifferentCard(answer: unknown, { text }: SlackMessage): boolean {
  const posted = Message.safeParse(answer);
  return posted.success && !isSameText(text, posted.data.message.text);
}

const Opened = z.object({ channel: z.object({ id: z.string() }) });

/**
 * Posts new messages, one at a time in each channel, because Slack accepts about one a second.
 *
 * Threat: a second card for the same work. One of the two would say "working" forever, with buttons that
 * work. So each message has an id, by which Slack finds it again if its answer was lost.
 */
export function createPoster(call: SlackCall, clock: Clock): Poster {
  const turns = new Map<string, Promise<unknown>>();

  /**
   * Runs `work` once the earlier posts to this channel have finished. If the signal aborts before then, this rejects
   * at once, and the work never runs.
   */
  async function inTurn<T>(channel: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const givenUp = Promise.withResolvers<never>();
    let started = false;
    const start = async (): Promise<T> => {
      if (signal.aborted) throw abortedInQueue();
      started = true;
      return work();
    };
    const giveUp = (): void => {
      if (!started) givenUp.reject(abortedInQueue());
    };
    const turn = (turns.get(channel) ?? Promise.resolve()).then(start);
    const settled: Promise<unknown> = turn
      .catch(() => undefined)
      .finally(() => turns.get(channel) === settled && turns.delete(channel));
    turns.set(channel, settled);
    if (signal.aborted) giveUp();
    signal.addEventListener('abort', giveUp, { once: true });
    try {
      return await Promise.race([turn, givenUp.promise]);
    } finally {
      signal.removeEventListener('abort', giveUp);
    }
  }

  async function send(target: PostTarget, card: Card, id: string): Promise<PostedCard> {
    let isOutdated = false;
    const posted = await sendCard(card, async (message) => {
      // Only users who follow a thread see its replies, so urgent cards also go to the channel.
      const isBroadcast = target.thread_ts !== undefined && card.isLoud === true;
      const args = {
        ...target,
        ...(isBroadcast ? { reply_broadcast: true } : {}),
        client_msg_id: id,
        ...message,
        ...noPreviewsOrMentions,
      };
      const answer = await call('chat.postMessage', args);
      isOutdated = showsDifferentCard(answer, message);
      return answer;
    });
    return { ...posted, ...(target.thread_ts === undefined ? {} : { thread: target.thread_ts }), isOutdated };
  }

  async function attempt(
    target: PostTarget,
    card: Card,
    { since, signal, name }: RetryWindow,
  ): Promise<PostedCard> {
    let id = messageId(target, name);
    let unanswered = 0;
    for (let failures = 0; ; failures += 1) {
      try {
        return await send(target, card, id);
      } catch (error) {
        const slackError = toSlackError(error);
        // The message with this ID was posted earlier and has since been deleted, so post it again with a new ID.
        const isDeleted = slackError.code === 'duplicate_message_not_found' && failures === 0;
        if (isDeleted) {
          id = messageId(target);
          continue;
        }
        if (slackError.kind === 'unanswered') unanswered += 1;
        const pause =
          slackError.kind === 'limited' ? slackError.retryAfterMs : backoff({ initialMs: 500 }, failures);
        const isTooLate = clock.monotonic() + pause > since + maxWaitMs[slackError.kind];
        if (isTooLate || unanswered >= maxUnanswered) throw slackError;
        await clock.sleep(pause, signal).catch(() => {
          throw slackError;
        });
      }
    }
  }

  const post: Poster['post'] = (channel, card, signal, { thread, name } = {}) => {
    const window = { since: clock.monotonic(), signal, name };
    const target = { channel, thread_ts: thread };
    return inTurn(channel, signal, () => attempt(target, card, window));
  };
  return {
    post,
    async postToPerson(user, card, signal, options) {
      const opened = Opened.safeParse(await call('conversations.open', { users: user }));
      if (!opened.success) throw new SlackError('unanswered', 'no_channel');
      return post(opened.data.channel.id, card, signal, options);
    },
  };
}

function abortedInQueue(): SlackError {
  return new SlackError('unsent', 'no_turn');
}

const refusedBlocksCodes = new Set([
  'invalid_blocks',
  'msg_blocks_too_long',
  'msg_too_long',
  'invalid_blocks_format',
]);

/**
 * Sends a card. If Slack refuses its blocks, sends it again as plain text, so that an undocumented limit can't leave
 * the user without an answer. Throws the errors of `send`.
 */
export async function sendCard(
  card: Card,
  send: (message: SlackMessage) => Promise<unknown>,
): Promise<Posted> {
  let answer: unknown;
  try {
    answer = await send(renderCard(card));
  } catch (error) {
    if (!refusedBlocksCodes.has(toSlackError(error).code)) throw error;
    answer = await send(renderFallback(card));
  }
  const posted = Posted.safeParse(answer);
  return posted.success ? posted.data : { channel: '', ts: '' };
}

export interface ThreadTarget {
  readonly thread_ts?: string;
}

/**
 * Whether Slack's copy of a message has the text that the bot sent. Slack alters some punctuation, so only letters,
 * digits and emoji are compared. An emoji that isn't in `emojiByCode` makes the texts differ, which only causes one
 * unnecessary edit.
 */
function isSameText(sent: string, published: string): boolean {
  return normalise(sent) === normalise(published);
}

function normalise(text: string): string {
  return Object.entries(emojiByCode)
    .reduce((result, [code, emoji]) => result.replaceAll(code, emoji), text)
    .replace(/[^\p{L}\p{N}\p{Extended_Pictographic}]+/gu, '');
}
