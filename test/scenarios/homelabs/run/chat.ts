/** Talks to the bot as a homelab's user, in one channel. */

import pLimit, { type LimitFunction } from 'p-limit';
import type { Entry } from '../../../../playground/slack/shapes.ts';
import type { SlackStandIn } from '../../../../playground/slack/stand-in.ts';
import { namesOf, showEntry, stateOf } from '../../../../playground/text-client.ts';
import { buttonsOf, formText, press, type State } from '../../bot/ask.ts';
import { within } from './time.ts';

export interface Message {
  /** What brought it about, such as a command. */
  readonly origin: string;
  readonly state: State;
  readonly text: string;
  readonly buttons: readonly string[];
  readonly entry?: Entry;
}

/** Longer than every limit of the bot together. */
const answerSeconds = 300;

export const noAnswer = '(no answer)';

/** Views take turns, because the fast clock shortens the timeouts of requests, which a burst would queue up. */
export const readView: LimitFunction = pLimit(4);

export class Chat {
  readonly #slack: SlackStandIn;
  readonly #user: string;
  readonly #channel: string;
  readonly #about: string;

  /** In a channel that others share, a public message only counts if its title has the text `about`. */
  constructor(slack: SlackStandIn, user: string, channel: string, about = '') {
    [this.#slack, this.#user, this.#channel, this.#about] = [slack, user, channel, about];
  }

  /** The bot's messages as they are now, oldest first. */
  entries(): readonly Entry[] {
    return this.#slack
      .conversation(this.#user, this.#channel)
      .filter(({ fromApp, ephemeral, text }) => fromApp && (ephemeral || text.includes(this.#about)));
  }

  read(origin: string, entry: Entry): Message {
    const text = showEntry(entry, namesOf(this.#slack));
    const buttons = buttonsOf(entry).map((button) => button.text.text);
    return { origin, entry, text, buttons, state: stateOf(entry.text) };
  }

  /** The message as it is now. */
  reread(message: Message): Message {
    const entry = this.entries().find(({ ts }) => ts === message.entry?.ts);
    return entry === undefined ? message : this.read(message.origin, entry);
  }

  /** Returns the message once the condition holds for it, or the time is up. */
  async until(message: Message, holds: (now: Message) => boolean): Promise<Message> {
    await within(answerSeconds, () => holds(this.reread(message)));
    return this.reread(message);
  }

  ask(line: string): Promise<Message> {
    const text = `/secret ${line}`;
    return this.answerTo(text, () => this.#slack.say({ user: this.#user, channel: this.#channel, text }));
  }

  press({ entry, origin }: Message, label: string): Promise<Message> {
    const slack = this.#slack;
    return this.answerTo(`[${label}] of ${origin}`, () => press({ slack }, entry, label, this.#user), entry);
  }

  /** Returns the last message that `act` posts, or else the edited `pressed`, once the bot has finished or waits for a person. */
  async answerTo(origin: string, act: () => unknown, pressed?: Entry, isRetry = false): Promise<Message> {
    const before = new Map(this.entries().map(({ ts, version }) => [ts, version]));
    const formBefore = this.#slack.modal(this.#user)?.id;
    const outcome = await this.#deliver(act);
    const answer = await within(answerSeconds, (): Message | undefined => {
      const form = this.#slack.modal(this.#user);
      if (form !== undefined && form.id !== formBefore) {
        this.#slack.closeView(this.#user);
        return { origin, state: 'waiting', text: formText({ slack: this.#slack }, form), buttons: [] };
      }
      const changed = this.entries().filter(
        ({ ts, version }) => !before.has(ts) || (ts === pressed?.ts && before.get(ts) !== version),
      );
      const last = changed.findLast((entry) => !isReceipt(entry) && entry.threadTs === undefined);
      return last && !changed.some(isBusy) ? this.read(origin, last) : undefined;
    });
    // A dropped connection loses the request that was on its way, and Slack shows that error.
    if (answer === undefined && outcome === 'operation_timeout' && !isRetry)
      return this.answerTo(origin, act, pressed, true);
    return answer ?? { origin, state: 'warning', text: noAnswer, buttons: [] };
  }

  /** The WebSocket's pings are in real time, so a busy machine can drop it. Slack then tells the user to try again. */
  async #deliver(act: () => unknown, tries = 3): Promise<string | undefined> {
    await within(answerSeconds, () => this.#slack.connections > 0);
    const outcome = await Promise.try(act).then(
      (seen) => seen?.kind,
      (error) => /dispatch_failed|operation_timeout/.exec(error.message)?.[0] ?? Promise.reject(error),
    );
    return outcome === 'dispatch_failed' && tries > 1 ? this.#deliver(act, tries - 1) : outcome;
  }

  async openHome(): Promise<Message> {
    const slack = this.#slack;
    const before = slack.home(this.#user);
    slack.openHome(this.#user);
    const view = await within(
      answerSeconds,
      () => slack.home(this.#user) !== before && slack.home(this.#user),
    );
    if (view === undefined) throw new Error(`the bot didn't publish Home for ${this.#user}`);
    return { origin: 'Home', state: 'info', text: formText({ slack }, view), buttons: [] };
  }
}

function isReceipt({ text }: Entry): boolean {
  return /^\W*You (confirmed|chose|answered)/.test(text);
}

/** A request that waits for a person's write, such as an undo without the worker, is also shown as working. */
export const awaitedWrite = /waiting for (?:someone to write|a new version of) kv\/([\w/-]+)/;

export function isBusy(entry: Entry): boolean {
  return (
    stateOf(entry.text) === 'working' &&
    !/waiting for (someone|a new version)/.test(JSON.stringify(entry.blocks))
  );
}
