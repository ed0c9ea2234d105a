/** Acknowledges a request to Slack. */

import type { ModalView } from '@slack/types';
import type { Card } from '../core/card.ts';
import type { CommandNames } from '../core/command-names.ts';
import { renameCommandsInCard } from '../core/command-names.ts';
import type { SlackMessage } from './render.ts';
import { renderCard } from './render.ts';

/** What Slack shows the person when a request is acknowledged: a message, or what becomes of their form. */
export type Acknowledgement =
  | ({ readonly response_type: 'ephemeral' } & SlackMessage)
  | { readonly response_action: 'errors'; readonly errors: Record<string, string> }
  | { readonly response_action: 'update'; readonly view: ModalView };

/**
 * The acknowledgement that Slack expects within three seconds. It is sent once the request is stored, so that
 * another replica answers it if this one dies. If that takes too long, the request is refused and never runs:
 * if this replica died, nobody would hear of it.
 */
export class Acknowledger {
  readonly #send: (body?: Acknowledgement) => Promise<void>;
  readonly #render: ((card: Card) => Acknowledgement) | undefined;
  #acknowledged: Promise<boolean> | undefined;
  #answer: Card | undefined;
  #isRefused = false;
  #body: Acknowledgement | undefined;
  readonly #outcome = Promise.withResolvers<boolean>();

  /** `render`: a card as the acknowledgement's body. Absent for buttons: Slack shows nothing of it then. */
  constructor(send: (body?: Acknowledgement) => Promise<void>, render?: (card: Card) => Acknowledgement) {
    this.#send = send;
    this.#render = render;
  }

  /**
   * Tells Slack that we have the request. Returns false if Slack can't be told or the request was refused:
   * the person sees that, and nothing may run. Safe to repeat.
   */
  acknowledge(body?: Acknowledgement): Promise<boolean> {
    if (this.#acknowledged === undefined) {
      this.#body = body;
      this.#acknowledged = this.#send(body).then(
        () => true,
        () => false,
      );
    }
    this.#outcome.resolve(this.#acknowledged);
    return this.#acknowledged;
  }

  /** Waits for what Slack is told of the first delivery of the same request. */
  async follow(first: Acknowledger | undefined): Promise<void> {
    if (first === undefined) await this.acknowledge();
    else if (await first.#outcome.promise) await this.acknowledge(first.#body);
    else this.#acknowledged ??= Promise.resolve(false);
  }

  /** Records the answer that is about to be sent. False if the person was already told it took too long. */
  recordAnswer(card: Card): boolean {
    this.#answer = card;
    return !this.#isRefused;
  }

  /** Refuses the request as too slow, unless Slack was already told. An answer in flight is sent along. */
  async refuse(tooSlow: Card): Promise<void> {
    if (this.#acknowledged !== undefined || (this.#answer !== undefined && this.#render === undefined)) {
      await this.acknowledge();
      return;
    }
    this.#isRefused = this.#answer === undefined;
    this.#acknowledged = Promise.resolve(false);
    // Without an acknowledgement, Slack itself tells the person that the app didn't respond.
    if (this.#render !== undefined)
      await this.#send(this.#render(this.#answer ?? tooSlow)).catch(() => undefined);
    this.#outcome.resolve(false);
  }
}

/** Replaces the form with a card, without its buttons: a modal has no message to reply to. */
export function replaceForm(card: Card, names: CommandNames): Acknowledgement {
  return { response_action: 'update', view: toModal({ ...card, actions: [] }, 'Not run', names) };
}

export function toModal(card: Card, title: string, names: CommandNames): ModalView {
  return {
    type: 'modal',
    title: { type: 'plain_text', text: title, emoji: false },
    close: { type: 'plain_text', text: 'Close', emoji: false },
    blocks: [...renderCard(renameCommandsInCard(card, names)).blocks],
  };
}

export function ephemeralResponse(card: Card, names: CommandNames): Acknowledgement {
  return { response_type: 'ephemeral', ...renderCard(renameCommandsInCard(card, names)) };
}
