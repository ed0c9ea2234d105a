/** Stands in for the alerts channel: a message that needs a person, but has no incident, becomes a notice. */

import { hash, randomUUID } from 'node:crypto';
import type { Card } from '../../core/cards/card.ts';
import type { Clock } from '../../core/clock.ts';
import type { MessageRef, OperationSurface } from '../../core/ports/surface.ts';

export interface Notice {
  readonly id: string;
  /** Identifies its request and title, whichever message has them. */
  readonly news?: string | undefined;
  readonly card: Card;
  /** By the monotonic clock. */
  readonly at: number;
}

/** Longer than a usual `group_interval`, so that every route delivers it, and shorter than a `repeat_interval`. */
export const noticeLifetimeMs = 60 * 60_000;

const maxNotices = 200;

/** Holds the latest notices for the senders to pick up, so that no work waits for Alertmanager. */
export class Notices {
  readonly #clock: Clock;
  #all: readonly Notice[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get all(): readonly Notice[] {
    return this.#all;
  }

  /**
   * The reply that points people to an edit has the same title, and must not replace the whole card. Nor is a second
   * message news, if it has the same request and title.
   */
  add(message: MessageRef, card: Card): void {
    const [id, at] = [hash('sha256', JSON.stringify([message, card.title])), this.#clock.monotonic()];
    const news = card.requestId && hash('sha256', JSON.stringify([card.requestId, card.title]));
    const isSame = (each: Notice): boolean => each.id === id || (news !== undefined && each.news === news);
    const earlier = this.#all.findLast((each) => isSame(each) && at - each.at < noticeLifetimeMs);
    const isRepeat =
      earlier !== undefined && (card.requestId ?? earlier.card.requestId) === earlier.card.requestId;
    if (!isRepeat) this.#all = [...this.#all, { id, news, card, at }].slice(-maxNotices);
  }
}

/** Cards for Slack go to `slack`, if there is one. All others become notices, unless they only report progress or success. */
export function withNotices(slack: OperationSurface | undefined, notices: Notices): OperationSurface {
  // Slack's references have no `surface`.
  const slackFor = ({ surface = 'slack' }: MessageRef): OperationSurface | undefined =>
    surface === 'slack' ? slack : undefined;
  const isNews = ({ state }: Card): boolean => state !== 'working' && state !== 'success';
  return {
    async show(place, card, call, name) {
      const own = slackFor(place);
      if (own !== undefined) return own.show(place, card, call, name);
      const message = { surface: 'none', name: hash('sha256', name ?? randomUUID()) };
      if (isNews(card)) notices.add(message, card);
      return message;
    },
    async update(message, card, change, call) {
      const own = slackFor(message);
      if (own !== undefined) return own.update(message, card, change, call);
      if (['failure', 'warning', ...(change.final ? ['waiting'] : [])].includes(card.state))
        notices.add(message, card);
    },
    async reply(message, card, call, name) {
      const own = slackFor(message);
      if (own !== undefined) return own.reply(message, card, call, name);
      // A reply with only a title points to an edit, which was a notice itself.
      if (isNews(card) && card.lines !== undefined) notices.add(message, card);
    },
    remove: async (message, call) => slackFor(message)?.remove(message, call),
  };
}
