/** Acknowledges a request to Slack. */

import type { ModalView } from '@slack/types';
import type { Card } from '../../../core/cards/card.ts';
import { type CommandNames, renameCommandsInCard } from '../../../core/cards/command-names.ts';
import { renderCard, type SlackMessage } from '../render/render.ts';

/** The body of an acknowledgement: a private message, errors for a form, or a modal that replaces the form. */
export type Acknowledgement =
  | ({ readonly response_type: 'ephemeral' } & SlackMessage)
  | { readonly response_action: 'errors'; readonly errors: Record<string, string> }
  | { readonly response_action: 'update'; readonly view: ModalView };

/** Socket Mode drops a message of 20,480 bytes or more, according to slack-go. The envelope needs some of that. */
export function fitsAcknowledgement(body: unknown): boolean {
  return Buffer.byteLength(JSON.stringify(body)) < 20_000;
}

/** How a request was acknowledged. Undefined if it was refused, or if Slack couldn't be reached. */
export type AcknowledgementOutcome = Promise<{ readonly body: Acknowledgement | undefined } | undefined>;

/**
 * Sends the acknowledgement that Slack expects within three seconds. If possible, it is sent after the request is
 * saved, so that another bot pod can answer if this one dies. A request is only refused as too slow while it is certain
 * not to run.
 */
export class Acknowledger {
  readonly #send: (body?: Acknowledgement) => Promise<void>;
  readonly #render: ((card: Card) => Acknowledgement) | undefined;
  #acknowledged: Promise<boolean> | undefined;
  #answer: Card | undefined;
  #isRefused = false;
  /** Set once the request is accepted. */
  #notice: Card | undefined;
  readonly #outcome = Promise.withResolvers<Awaited<AcknowledgementOutcome>>();

  /**
   * `render` turns a card into the acknowledgement's body. It is omitted for button presses, because Slack doesn't
   * show the body of their acknowledgements.
   */
  constructor(send: (body?: Acknowledgement) => Promise<void>, render?: (card: Card) => Acknowledgement) {
    this.#send = send;
    this.#render = render;
  }

  /**
   * Tells Slack that the bot has the request. Returns false if Slack can't be reached or the request was refused. The
   * user then sees a failure, so nothing may run. Safe to call more than once.
   */
  acknowledge(body?: Acknowledgement): Promise<boolean> {
    if (this.#acknowledged === undefined) {
      this.#acknowledged = this.#send(body).then(
        () => true,
        () => false,
      );
      this.#outcome.resolve(this.#acknowledged.then((isSent) => (isSent ? { body } : undefined)));
    }
    return this.#acknowledged;
  }

  /**
   * Acknowledges a request that isn't saved, and is lost if this pod dies. Where the acknowledgement can carry the
   * notice, the user then has at least been told so.
   */
  acknowledgeUnsaved(notice: Card): Promise<boolean> {
    return this.acknowledge(this.#render?.(notice));
  }

  /**
   * Replaces a refusal as too slow with this notice. Call it before saving the request, because any bot pod may run a
   * saved request. Returns false if it was already refused.
   */
  accept(notice: Card): boolean {
    if (!this.#isRefused) this.#notice = notice;
    return !this.#isRefused;
  }

  /** Resolves once the request is acknowledged or refused. */
  get outcome(): AcknowledgementOutcome {
    return this.#outcome.promise;
  }

  /** Acknowledges a duplicate delivery in the same way as the first delivery, once that has been decided. */
  async follow(first: AcknowledgementOutcome | undefined): Promise<void> {
    const sent = first === undefined ? { body: undefined } : await first;
    if (sent !== undefined) await this.acknowledge(sent.body);
    else this.#acknowledged ??= Promise.resolve(false);
  }

  /**
   * Records the answer that is about to be sent. Returns false if the user was already told that the request timed
   * out.
   */
  recordAnswer(card: Card): boolean {
    this.#answer = card;
    return !this.#isRefused;
  }

  /**
   * Refuses the request as too slow, unless it is already accepted or acknowledged. If an answer is being sent, that
   * answer is shown instead.
   */
  async refuse(tooSlow: Card): Promise<void> {
    const canCarry = (card: Card): boolean =>
      this.#render !== undefined && fitsAcknowledgement(this.#render(card));
    if (this.#answer === undefined && this.#notice !== undefined) {
      await this.acknowledgeUnsaved(this.#notice);
      return;
    }
    if (this.#acknowledged !== undefined || (this.#answer !== undefined && !canCarry(this.#answer))) {
      await this.acknowledge();
      return;
    }
    this.#isRefused = this.#answer === undefined;
    this.#acknowledged = Promise.resolve(false);
    // If the acknowledgement can't carry a message, send none at all. Slack then tells the user that the app didn't
    // respond.
    if (this.#render !== undefined)
      await this.#send(this.#render(this.#answer ?? tooSlow)).catch(() => undefined);
    this.#outcome.resolve(undefined);
  }
}

/**
 * Returns the acknowledgement that replaces a form with a card. The card's buttons are removed, because a modal has
 * no message for their commands to reply to.
 */
export function replaceForm(card: Card, names: CommandNames): Acknowledgement {
  return { response_action: 'update', view: toModal({ ...card, actions: [] }, 'Not run', names) };
}

export function toModal(card: Card, title: string, names: CommandNames): ModalView {
  return {
    type: 'modal',
    title: { type: 'plain_text', text: title, emoji: false },
    close: { type: 'plain_text', text: 'Close', emoji: false },
    // Closing the modal cancels its question.
    blocks: [...renderCard(renameCommandsInCard({ ...card, whenCancelled: undefined }, names)).blocks],
  };
}

export function ephemeralResponse(card: Card, names: CommandNames): Acknowledgement {
  return { response_type: 'ephemeral', ...renderCard(renameCommandsInCard(card, names)) };
}
