/** The alerts channel. It keeps each message as a person would find it, with its thread. */

import type { Card } from '../../../../src/core/cards/card.ts';
import type { OperationSurface } from '../../../../src/core/ports/surface.ts';
import { clock } from '../explorer/time.ts';

export interface Message {
  readonly at: number;
  /** The command that it answers. Absent if nobody asked for it. */
  readonly answers?: string | undefined;
  /** Set if only the person who asked sees it. */
  readonly isPrivate?: true;
  readonly parent?: Message;
  /** The card as it was posted. */
  readonly first: Card;
  card: Card;
}

/** Slack also shows a loud reply in the channel. */
export function isInChannel({ isPrivate, parent, first }: Message): boolean {
  return !isPrivate && (parent === undefined || first.isLoud === true);
}

export class Channel implements OperationSurface {
  readonly messages: Message[] = [];
  readonly #named = new Map<string | undefined, Message>();
  readonly #changed = new Set<Message>();

  /** Returns the messages that were posted or edited since the last call. */
  takeChanged(): Message[] {
    const changed = [...this.#changed];
    this.#changed.clear();
    return changed;
  }

  add(card: Card, more: Partial<Message>, name?: string): Message {
    const message = this.#named.get(name) ?? { at: clock.now(), first: card, card, ...more };
    if (!this.#named.has(name)) this.messages.push(message);
    if (name !== undefined) this.#named.set(name, message);
    this.#changed.add(Object.assign(message, { card }));
    return message;
  }

  async show({ answers, channel, thread }, card: Card, _call, name?: string) {
    return {
      channel,
      ts: `${this.messages.indexOf(this.add(card, { answers, parent: this.messages[thread] }, name))}`,
    };
  }

  async update({ ts }, card: Card) {
    this.#changed.add(Object.assign(this.messages[ts]!, { card }));
  }

  async reply({ ts }, card: Card, _call, name: string) {
    const parent = this.messages[ts]!;
    this.add(card, { parent, answers: parent.answers }, `${ts} ${name}`);
  }

  async remove() {
    throw new Error('One bot pod should post no duplicate.');
  }
}
