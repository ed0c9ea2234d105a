import type { Call } from '../core/call.ts';
import type { Card } from '../core/card.ts';
import type { ChatelaineError } from '../core/errors.ts';
import type { Actor } from '../core/names.ts';

/**
 * Where a card is to be shown: plain strings that only the surface interprets. Stored in journals.
 * Slack: `{ surface: 'slack', channel, user }`.
 */
export type ReplyTarget = Readonly<Record<string, string>>;

/** What the surface needs to find a message again (Slack: channel and ts). Stored in journals. */
export type MessageRef = Readonly<Record<string, string>>;

/** Shows the cards of operations. */
export interface Surface {
  /**
   * Posts a new card for everybody there. With a `name`, an earlier message of that name is edited instead:
   * its answer was lost, or its replica died. Throws slack-unreachable, slack-refused: the operation runs
   * without a card.
   */
  show(place: ReplyTarget, card: Card, call: Call, name?: string): Promise<MessageRef>;
  /**
   * Edits a message in place. Operations don't wait for it: intermediate states may be dropped, the newest
   * wins. With `final` it resolves when the surface has accepted the card, and later edits are dropped until
   * work continues in the same message and passes `reopen`. Safe to repeat.
   */
  update(message: MessageRef, card: Card, change: CardChange, call: Call): Promise<void>;
}

export interface CardChange {
  readonly final: boolean;
  readonly reopen?: boolean;
  /** Called right before the edit is sent, which may be much later: an outdated one is dropped. */
  readonly isStillWanted?: () => boolean;
  /**
   * Called if the edit was no longer wanted by the time its answer came: it may have replaced a newer card.
   */
  readonly onOutdated?: () => void;
}

/** For operations that another replica may continue, and show as well. */
export interface OperationSurface extends ThreadedSurface {
  /**
   * Deletes a card that shows the same work as another one. Safe to repeat: a missing card is no error.
   * Throws slack-unreachable if it may still be there, slack-refused if it stays.
   */
  remove(message: MessageRef, call: Call): Promise<void>;
}

/** A surface with threads. */
export interface ThreadedSurface extends Surface {
  /**
   * Adds a card to the thread of a message; a loud one is also shown beside that message. Safe to repeat with the
   * same `name`.
   * Throws slack-unreachable if it may not have been shown, slack-refused if it never will be.
   */
  reply(message: MessageRef, card: Card, call: Call, name: string): Promise<void>;
}

/** A request that we have acknowledged. If this replica dies before it is answered, another answers it. */
export interface StoredRequest {
  readonly actor: Actor;
  readonly requestId: string;
  readonly replyTo: ReplyTarget;
  /** What was asked, as plain data without values. */
  readonly asked: Readonly<Record<string, unknown>>;
  /** Aborts when another replica has taken the request over: nothing more may be done for it here. */
  readonly signal: AbortSignal;
  /** The answer, if all that is left to do is to show it. */
  readonly answer?: Card | undefined;
  /** Why nobody works on it any more: then only that is left to say. */
  readonly fault?: ChatelaineError | undefined;
  /**
   * Saves an answer before it is shown, so that a replica that takes over shows it instead of repeating the
   * work. Throws lease-lost.
   */
  keepAnswer(card: Card): Promise<void>;
  /** Called once the answer was shown. Does nothing if an operation continues it: that shows its own card. */
  close(): Promise<void>;
}
