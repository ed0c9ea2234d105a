/** Sends a trial's alerts and results to the person's direct messages, in order. No caller waits for Slack. */

import { randomUUID } from 'node:crypto';
import type { Call } from '../../core/async/call.ts';
import { waitAtMost } from '../../core/async/promises.ts';
import { retryWhileUnavailable } from '../../core/async/retry.ts';
import type { Card } from '../../core/cards/card.ts';
import type { Clock } from '../../core/clock.ts';
import type { Actor } from '../../core/names/names.ts';
import type { MessageRef, Surface } from '../../core/ports/surface.ts';

/** Replaces the content of a message that was posted. */
export type EditMessage = (card: Card) => void;

interface DirectMessageOptions {
  readonly surface: Surface;
  readonly person: Actor;
  readonly clock: Clock;
  /** Called for a card that Slack refused, or hadn't accepted when the trial ended. */
  readonly onLost: (card: Card) => void;
}

const closeTimeoutMs = 8_000;

export class DirectMessages {
  readonly #options: DirectMessageOptions;
  readonly #closed = new AbortController();
  #queue: Promise<void> = Promise.resolve();

  constructor(options: DirectMessageOptions) {
    this.#options = options;
  }

  post(card: Card): EditMessage {
    const { surface, person } = this.#options;
    const place = { surface: 'slack', user: person.id };
    const name = randomUUID();
    let message: MessageRef | undefined;
    const send: EditMessage = (next) =>
      this.#enqueue(next, async (call) => {
        if (message === undefined) message = await surface.show(place, next, call, name);
        else await surface.update(message, next, { final: next.state !== 'working', reopen: true }, call);
      });
    send(card);
    return send;
  }

  /** Waits a few seconds for the cards that are still to be sent. */
  async close(): Promise<void> {
    await waitAtMost(this.#options.clock, closeTimeoutMs, this.#queue);
    this.#closed.abort();
    await waitAtMost(this.#options.clock, 1_000, this.#queue);
  }

  #enqueue(card: Card, send: (call: Call) => Promise<void>): void {
    const { clock, onLost } = this.#options;
    const call = { signal: this.#closed.signal, requestId: 'try' };
    this.#queue = this.#queue
      .then(() => retryWhileUnavailable(clock, call, () => send(call)))
      .catch(() => {
        if (card.state !== 'working') onLost(card);
      });
  }
}
