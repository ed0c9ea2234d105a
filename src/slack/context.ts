/** The state that all handlers of Slack requests share. */

import type { LRUCache } from 'lru-cache';
import type { Clock } from '../core/call.ts';
import type { CommandNames } from '../core/command-names.ts';
import type { Log } from '../core/log.ts';
import type { Dispatcher } from '../dispatcher/command.ts';
import { Acknowledger } from './acknowledge.ts';
import type { SlackCall } from './api-client.ts';
import type { Deliveries } from './deduplicate.ts';
import type { ClaimedUser, MemberCheck } from './membership-check.ts';
import type { NotifyPerson } from './notify-person.ts';
import type { FormView } from './payloads.ts';
import type { WaitForTurn } from './turn-queue.ts';

export interface SlackContext {
  /** Awaited before a command runs, so that the requests that came with it are acknowledged first. */
  readonly waitForTurn: WaitForTurn;
  readonly dispatcher: Dispatcher;
  /** Messages get these names from `notify` and the surface. Modals and acknowledgements need them explicitly. */
  readonly commandNames: CommandNames;
  readonly members: MemberCheck;
  readonly deliveries: Deliveries;
  readonly notify: NotifyPerson;
  /** Has a short timeout, because Slack waits three seconds for an answer. */
  readonly call: SlackCall;
  readonly clock: Clock;
  readonly log: Log;
  /** Aborted when the process stops. */
  readonly signal: AbortSignal;
  /** The bot's own account; undefined until Slack has said it. */
  readonly botUserId: () => string | undefined;
  /**
   * Response URL of the command that opened a form, by view id, and of the newest command of a person in a channel, by
   * `channelUserKey`. It reaches that person in any channel.
   */
  readonly responseUrls: LRUCache<string, string>;
  /** What the pages of people's Home tabs showed last, by person. */
  readonly shownHomes: LRUCache<string, string>;
  /** By delivery id, while Slack may deliver a request again. */
  readonly acknowledgers: LRUCache<string, Acknowledger>;
}

/**
 * Returns false for a copy of a request that this replica has. Slack is told of the copy only what it is told of the first
 * one. Threat: a copy that is acknowledged at once, and a replica that dies before it has kept or refused the first.
 */
export async function isFirstDelivery(
  { deliveries, acknowledgers }: SlackContext,
  deliveryId: string,
  acknowledger: Acknowledger,
): Promise<boolean> {
  const isFirst = deliveries.markSeen(deliveryId);
  if (isFirst) acknowledgers.set(deliveryId, acknowledger);
  else await acknowledger.follow(acknowledgers.get(deliveryId));
  return isFirst;
}

/** A command, a button, a form or a message that somebody used, and how to answer them. */
export interface Interaction {
  readonly claimedUser: ClaimedUser;
  /** Absent in their direct messages with the bot. */
  readonly channel: string | undefined;
  /** The thread in which they asked. */
  readonly thread?: string | undefined;
  /** The message in a channel that asked: cards for everybody go to its thread. */
  readonly message?: string | undefined;
  readonly triggerId: string | undefined;
  /** On the Home tab, or in a window above it: no message can be shown there. */
  readonly isAtHome?: boolean;
  readonly responseUrl: string | undefined;
  /** Stays the same if Slack delivers the interaction again. */
  readonly deliveryId: string;
  readonly acknowledger: Pick<Acknowledger, 'acknowledge' | 'recordAnswer'>;
  /** The form that was submitted. */
  readonly form?: FormView;
  /** On the monotonic clock; only of a form. */
  readonly receivedAt?: number;
  /** A button that opens a command's form, also if nothing is missing. */
  readonly opensForm?: boolean;
}

export function channelUserKey({
  channel,
  user,
}: {
  readonly channel: string;
  readonly user: string;
}): string {
  return `${channel}/${user}`;
}
