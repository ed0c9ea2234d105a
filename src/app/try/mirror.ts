/** Repeats in Slack what a change shows in the terminal. */

import type { Card } from '../../core/cards/card.ts';
import type { OperationSurface } from '../../core/ports/surface.ts';
import type { DirectMessages, EditMessage } from './direct-messages.ts';

interface Mirrored {
  readonly edit: EditMessage;
  card: Card;
}

export class Mirror {
  readonly #messages: Pick<DirectMessages, 'post'>;
  readonly #adapt: (card: Card) => Card;
  /** One for each operation, such as a rotation and then its undo. */
  readonly #shown: Mirrored[] = [];

  constructor(messages: Pick<DirectMessages, 'post'>, adapt: (card: Card) => Card) {
    this.#messages = messages;
    this.#adapt = adapt;
  }

  around(screen: OperationSurface): OperationSurface {
    return {
      ...screen,
      show: async (place, card, ...rest) => {
        // The buttons of a result are outdated once another operation follows it.
        const previous = this.#shown.at(-1);
        if (previous?.card.actions?.length) this.#edit(previous, { ...previous.card, actions: [] });
        const index = this.#shown.push({ card, edit: this.#messages.post(this.#adapt(card)) }) - 1;
        return { ...(await screen.show(place, card, ...rest)), mirror: String(index) };
      },
      update: (message, card, ...rest) => {
        const mirrored = this.#shown[Number(message['mirror'])];
        if (mirrored !== undefined) this.#edit(mirrored, card);
        return screen.update(message, card, ...rest);
      },
    };
  }

  postIfStarted(card: Card): void {
    if (this.#shown.length > 0) this.#messages.post(card);
  }

  /** Replaces the progress of an operation that was cut short, or else posts a new message. */
  finish(card: Card): void {
    const unfinished = this.#shown.findLast((each) => each.card.state === 'working');
    if (unfinished === undefined) this.#messages.post(this.#adapt(card));
    else this.#edit(unfinished, card);
  }

  #edit(mirrored: Mirrored, card: Card): void {
    mirrored.card = card;
    mirrored.edit(this.#adapt(card));
  }
}
