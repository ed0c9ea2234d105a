/** Shows the cards of operations as Slack messages that are edited in place. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import type { Card } from '../../../core/cards/card.ts';
import { say, suggest } from '../../../core/cards/message.ts';
import type { Clock } from '../../../core/clock.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import type { Log } from '../../../core/log.ts';
import type { MessageRef, OperationSurface } from '../../../core/ports/surface.ts';
import type { SlackCall } from '../api/client.ts';
import { describeSlackFailure, toSlackError } from '../api/errors.ts';
import { EditQueue } from './edit-queue.ts';
import { createEditRateLimit } from './edit-rate-limit.ts';
import { noPreviewsOrMentions, type Posted, type PostedCard, type Poster, sendCard } from './post.ts';

export interface CardSurface extends OperationSurface {
  /** Resolves when no edit is pending. */
  drained(): Promise<void>;
  /** Number of cards with a pending edit. */
  pending(): number;
}

const noAccessCodes = new Set([
  'not_in_channel',
  'channel_not_found',
  'is_archived',
  'no_permission',
  'messages_tab_disabled',
]);

/** Whether the error means that the bot can't post in the channel. The user then gets the card as a direct message. */
function isNoAccess(code: string): boolean {
  return noAccessCodes.has(code) || code.startsWith('restricted_action');
}

export interface DirectMessageFallback {
  readonly channel: string;
  readonly user: string;
  /** Slack's error code for the failed post in the channel. */
  readonly code: string;
}

/** Tells the user, in the channel where they asked, that the answer was sent as a direct message. */
export function directMessageNotice(
  { channel, code }: DirectMessageFallback,
  botUser: string | undefined,
): Card {
  // The bot can't be invited to a direct conversation, and an archived channel accepts no messages.
  const canInvite =
    ['not_in_channel', 'channel_not_found'].includes(code) &&
    !channel.startsWith('D') &&
    botUser !== undefined;
  return {
    state: 'info',
    title: 'The reply was sent to you as a direct message',
    lines: canInvite
      ? [
          [
            'To get replies here, add ',
            { person: { id: botUser, name: 'Chatelaine', surface: 'slack' } },
            ' to this channel.',
          ],
        ]
      : [],
  };
}

/** Identifies a posted message. `thread` is its parent message, if it is a reply. */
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
  /** Called when a card was sent as a direct message because the bot can't post in the channel. */
  readonly onDirectMessage?: (asked: DirectMessageFallback) => void;
}): CardSurface {
  const { call, poster, clock, log } = options;
  const queue = new EditQueue({
    budget: createEditRateLimit(options.editsPerMinute, () => clock.monotonic()),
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
      if (user === undefined) throw notSlackTargetError();
      return poster.postToPerson(user, card, signal, { name, thread });
    }
    return poster.post(channel, card, signal, { name, thread }).catch(async (error: unknown) => {
      const { code } = toSlackError(error);
      if (user === undefined || !isNoAccess(code)) throw error;
      const posted = await poster.postToPerson(user, card, signal, { name });
      options.onDirectMessage?.({ channel, user, code });
      return posted;
    });
  };
  const show = async (...[target, card, call, name]: Parameters<CardSurface['show']>) => {
    try {
      const place = parseTarget(SlackReplyTarget, target);
      const { isOutdated, ...shown } = await post(place, card, call, name);
      const key = editKey(shown);
      // The message already existed and shows an earlier card. Wait for the edit if the card may be final, because the
      // caller closes its journal once this resolves.
      if (isOutdated && card.state === 'working') queue.update(key, card, { reopen: true });
      else if (isOutdated)
        await waitForEdit(queue.replace(key, card, { isStillWanted: () => !call.signal.aborted }), call);
      return { shown, isOutdated };
    } catch (error) {
      if (error instanceof ChatelaineError) throw error;
      throw describeSlackFailure(
        error,
        'posting the message in Slack',
        'The operation continues without progress updates.',
      );
    }
  };
  const surface: CardSurface = {
    show: async (...args) => (await show(...args)).shown,
    // The bot may not read a channel's history, so only a post can tell whether its name is known.
    async replace(target, card, call, { name, orPost }) {
      const { shown, isOutdated } = await show(target, card, call, name);
      if (!isOutdated && !orPost) await surface.remove(shown, call);
      return isOutdated;
    },
    async update(shown, card, change, call) {
      const key = editKey(parseTarget(SlackMessageRef, shown));
      if (change.final) await waitForEdit(queue.finish(key, card, change), call);
      else queue.update(key, card, change);
    },
    async remove(shown) {
      const { channel, ts } = parseTarget(SlackMessageRef, shown);
      await call('chat.delete', { channel, ts }).catch((error: unknown) => {
        if (toSlackError(error).code === 'message_not_found') return;
        throw describeSlackFailure(
          error,
          'deleting a Slack message',
          'An outdated progress message couldn’t be deleted. A newer message shows the current progress.',
        );
      });
    },
    async reply(shown, card, { signal }, name) {
      const { channel, ts, thread = ts } = parseTarget(SlackMessageRef, shown);
      await poster.post(channel, card, signal, { thread, name }).catch((error: unknown) => {
        throw describeSlackFailure(
          error,
          'replying in a Slack thread',
          'The reply may not have been posted in the thread.',
        );
      });
    },
    drained: () => queue.drained(),
    pending: () => queue.size,
  };
  return surface;
}

/**
 * Drops the cards of work that was started in a terminal and resumed here, as there is nowhere to show them.
 * A reply reports a later failure or a rollback, so it goes to the alerts channel if there is one.
 */
export function slackCardsOnly(surface: OperationSurface, alertsChannel?: string): OperationSurface {
  const nowhere: MessageRef = { surface: 'none' };
  const isElsewhere = (message: MessageRef): boolean =>
    ['none', 'terminal'].includes(message['surface'] ?? '');
  return {
    show: (target, card, call, name) =>
      target['surface'] === 'slack' ? surface.show(target, card, call, name) : Promise.resolve(nowhere),
    update: (message, card, change, call) =>
      isElsewhere(message) ? Promise.resolve() : surface.update(message, card, change, call),
    remove: (message, call) => (isElsewhere(message) ? Promise.resolve() : surface.remove(message, call)),
    async reply(message, card, call, name) {
      if (!isElsewhere(message)) await surface.reply(message, card, call, name);
      else if (alertsChannel !== undefined)
        await surface.show({ surface: 'slack', channel: alertsChannel }, card, call, name);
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
  /** The thread in which the user asked. */
  thread: z.string().min(1).optional(),
  /** The user's message, if it is at the top level of a channel. The bot replies in its thread. */
  message: z.string().min(1).optional(),
});

type SlackReplyTarget = z.infer<typeof SlackReplyTarget>;

function parseTarget<Target>(schema: z.ZodType<Target>, target: unknown): Target {
  const read = schema.safeParse(target);
  if (read.success) return read.data;
  throw notSlackTargetError();
}

function notSlackTargetError(): ChatelaineError {
  return new ChatelaineError({
    code: 'slack-refused',
    activity: 'posting a message in Slack',
    problem: 'there is no Slack conversation to post to',
    state: 'The operation continues without progress updates.',
    next: say`Run ${suggest('secret status')} to check the current state.`,
  });
}

/** Waits until Slack has accepted a final state. If the caller gives up, the edit stays queued. */
async function waitForEdit(edit: Promise<void>, { signal }: Call): Promise<void> {
  const activity = 'posting the result in Slack';
  const state = 'The operation has finished, but its message is out of date.';
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const stop = (): void =>
    reject(
      new ChatelaineError({
        code: 'slack-unreachable',
        activity,
        problem: 'Slack hasn’t accepted the last update yet',
        state,
        next: 'The message will be updated as soon as Slack accepts the edit.',
      }),
    );
  if (signal.aborted) stop();
  else signal.addEventListener('abort', stop, { once: true });
  try {
    await Promise.race([edit, aborted]);
  } catch (error) {
    if (error instanceof ChatelaineError) throw error;
    throw describeSlackFailure(error, activity, state);
  } finally {
    signal.removeEventListener('abort', stop);
    edit.catch(() => undefined);
  }
}
