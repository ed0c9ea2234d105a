import { expect } from 'vitest';
import { channels, people } from '../../playground/slack/seed.ts';
import type { Entry } from '../../playground/slack/shapes.ts';
import type { SlackStandIn } from '../../playground/slack/stand-in.ts';
import { namesOf, showEntry } from '../../playground/text-client.ts';

/** Waits until the message has this title, and returns its full text. */
export type Follow = (title: RegExp) => Promise<string>;

/** The user who requests new secrets, and the channel they use. */
export interface Asker {
  /** Sends a complete command, and returns a tracker for its message. */
  ask(line: string): Promise<Follow>;
  /** Submits the form, and returns a tracker for its message. */
  askByForm(category: string, fields: Readonly<Record<string, string>>): Promise<Follow>;
  /** Tracks the next message. Earlier trackers ignore messages from now on. */
  followNext(): Follow;
}

/** A user who can propose changes and read the replies. `output` is the bot's log, for failure messages. */
export function askIn(slack: SlackStandIn, output: () => string): Asker {
  const said = { user: people.requester, channel: channels.platform };
  const cards = (): readonly Entry[] =>
    slack
      .conversation(said.user, said.channel)
      .filter(({ fromApp, threadTs }) => fromApp && threadTs === undefined);

  /** The messages that existed when each tracker started. */
  const begun: ReadonlySet<string>[] = [];

  function followNext(): Follow {
    const at = begun.push(new Set(cards().map(({ ts }) => ts))) - 1;
    const isOwn = ({ ts }: Entry): boolean =>
      begun[at]?.has(ts) === false && begun[at + 1]?.has(ts) !== false;
    return async (title) => {
      const look = (): Entry | false => {
        const [card, ...more] = cards().filter(isOwn);
        expect(more.map(({ text }) => text)).toEqual([]);
        return card !== undefined && title.test(card.text) && card;
      };
      const seen = await slack.until(look, `the card to say ${title}`, 90_000).catch((error: unknown) => {
        const [card] = cards().filter(isOwn);
        const shown = card === undefined ? '(there is no card)' : showEntry(card, namesOf(slack));
        throw new Error(
          `${String(error)}\nThe card says:\n${shown}\nThe bot logged:\n${output().slice(-4000)}`,
        );
      });
      return showEntry(seen, namesOf(slack));
    };
  }

  /** Presses a button or selects an option as a user would, and waits for the form to update. */
  async function choose(field: string, value?: string): Promise<void> {
    const { id, hash } = await slack.until(() => slack.modal(said.user), 'the form', 15_000);
    await slack.press({ user: said.user, viewId: id, actionId: `field:${field}`, value });
    await slack.until(() => slack.modal(said.user)?.hash !== hash, 'the form to follow', 15_000);
  }

  return {
    followNext,
    async ask(line) {
      const follow = followNext();
      await slack.say({ ...said, text: line });
      return follow;
    },
    async askByForm(category, fields) {
      const follow = followNext();
      await slack.say({ ...said, text: '/secret new' });
      await choose('more-options');
      await choose('category', category);
      const named = Object.fromEntries(Object.entries(fields).map(([key, value]) => [`field:${key}`, value]));
      const { kind } = await slack.submit({ user: said.user, values: named });
      expect(kind).toBe('acknowledged');
      return follow;
    },
  };
}

/** The number of the pull request that a message names. */
export function numberIn(text: string): number {
  return Number(/pull request #(\d+)/i.exec(text)?.[1]);
}
