/** The state that all handlers of Slack requests share. */

import type { LRUCache } from 'lru-cache';
import type { CommandNames } from '../../core/cards/command-names.ts';
import type { Clock } from '../../core/clock.ts';
import type { Log } from '../../core/log.ts';
import type { OperationSurface } from '../../core/ports/surface.ts';
import type { Dispatcher } from '../dispatcher/dispatcher-interface.ts';
import type { SlackCall } from './api/client.ts';
import type { ClaimedUser, MemberCheck } from './membership-check.ts';
import type { NotifyPerson } from './messages/notify-person.ts';
import type { FormPayload } from './payloads.ts';
import type { AcknowledgementOutcome, Acknowledger } from './receive/acknowledge.ts';
import type { SeenRequests } from './receive/deduplicate.ts';
import type { WaitForTurn } from './receive/turn-queue.ts';

export interface SlackContext {
  /** Awaited before a command runs, so that requests that arrived at the same time are acknowledged first. */
  readonly waitForTurn: WaitForTurn;
  readonly dispatcher: Dispatcher;
  /**
   * The configured slash command names. `notify` and the card surface already apply them to messages, but code that
   * builds a modal or an acknowledgement must apply them itself.
   */
  readonly commandNames: CommandNames;
  readonly members: MemberCheck;
  readonly seenRequests: SeenRequests;
  readonly notify: NotifyPerson;
  readonly cards: Pick<OperationSurface, 'show' | 'update' | 'remove'>;
  /**
   * Calls Slack's Web API with a short timeout, because Slack waits only three seconds for the bot's answer to a
   * request.
   */
  readonly call: SlackCall;
  readonly clock: Clock;
  readonly log: Log;
  /** Aborted when the process stops. */
  readonly signal: AbortSignal;
  /** The bot's own user ID. Undefined until Slack has reported it. */
  readonly botUserId: () => string | undefined;
  /**
   * Slack's response URLs, through which the bot can answer a user even in a channel that it hasn't joined. The URL
   * of a command that opened a form is stored under the modal's ID. The URL of a user's latest command in a channel
   * is stored under `channelUserKey`.
   */
  readonly responseUrls: LRUCache<string, string>;
  /** The last published content of each user's Home tab, by user ID. */
  readonly shownHomes: LRUCache<string, string>;
  /**
   * How recent requests were acknowledged, by delivery ID, for as long as Slack may redeliver them. Keeping the
   * `Acknowledger` itself would also keep the answer in memory, which can be a list of all secrets.
   */
  readonly acknowledgements: LRUCache<string, AcknowledgementOutcome>;
}

/**
 * Records a delivery, and returns false if this bot pod already has the request. A duplicate waits for the first
 * delivery's acknowledgement and repeats it. Threat: if the duplicate were acknowledged at once, and the pod died
 * before storing or refusing the first delivery, the request would be lost without any error.
 */
export async function isFirstDelivery(
  { seenRequests, acknowledgements }: SlackContext,
  deliveryId: string,
  acknowledger: Acknowledger,
): Promise<boolean> {
  const isFirst = seenRequests.markSeen(deliveryId);
  if (isFirst) acknowledgements.set(deliveryId, acknowledger.outcome);
  else await acknowledger.follow(acknowledgements.get(deliveryId));
  return isFirst;
}

/** One use of a command, button, form or message, with everything needed to answer it. */
export interface Interaction {
  readonly claimedUser: ClaimedUser;
  /** Absent in the user's direct messages with the bot. */
  readonly channel: string | undefined;
  /** The thread in which the user asked. */
  readonly thread?: string | undefined;
  /** The channel message that contained the command. Public cards go to its thread. */
  readonly message?: string | undefined;
  readonly triggerId: string | undefined;
  /** Whether the user is on the Home tab, or in a modal above it. Messages can't be shown there. */
  readonly isAtHome?: boolean;
  /** The modal in which the user pressed a button. */
  readonly modal?: Pick<FormPayload, 'id' | 'hash'> | undefined;
  readonly responseUrl: string | undefined;
  /** Stays the same if Slack delivers the interaction again. */
  readonly deliveryId: string;
  readonly acknowledger: Pick<Acknowledger, 'accept' | 'acknowledge' | 'acknowledgeUnsaved' | 'recordAnswer'>;
  /** The form that was submitted. */
  readonly form?: FormPayload;
  /** When a submitted form arrived, on the monotonic clock. */
  readonly receivedAt?: number;
  /** When a command arrived, in milliseconds since 1970. Checking the requester can take half a minute. */
  readonly askedAt?: number;
  /** When a message was sent, if it arrived too late to run without confirmation. */
  readonly lateSince?: string | undefined;
  /** Whether the button opens the command's form even if no argument is missing. */
  readonly opensForm?: boolean;
  /** Whether the command comes from a button, whose message may be old. */
  readonly isButton?: boolean;
}

export function channelUserKey({ channel, user }: Readonly<Record<'channel' | 'user', string>>): string {
  return `${channel}/${user}`;
}
