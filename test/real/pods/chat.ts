/** Gives each test its own user and channel in the mock Slack, so that concurrent tests only see their own messages. */

import { app, homelab, type SlackSeed, team } from '../../../playground/slack/seed.ts';
import type { Entry } from '../../../playground/slack/shapes.ts';
import type { SlackStandIn } from '../../../playground/slack/stand-in.ts';
import { namesOf, showEntry, stateOf } from '../../../playground/text-client.ts';
import { press } from '../../scenarios/bot/ask.ts';

interface Seat {
  readonly user: string;
  readonly channel: string;
}

/** The alerts channel, in which scheduled rotations and new apps are reported. */
export const alertSeat: Seat = { user: 'U0ONCALL', channel: 'C0ALERTS' };

export const seats: readonly Seat[] = [
  ...Array.from({ length: 80 }, (_, index) => ({ user: `U0TESTER${index}`, channel: `C0TESTING${index}` })),
  alertSeat,
];

export const workspace: SlackSeed = {
  ...homelab,
  users: [
    ...homelab.users,
    ...seats.map(({ user }) => ({
      id: user,
      name: user,
      realName: user,
      teamId: team.id,
      kind: 'member' as const,
    })),
  ],
  channels: seats.map(({ user, channel }) => ({
    id: channel,
    name: channel,
    purpose: '',
    members: [user, app.botUser],
  })),
};

type State = ReturnType<typeof stateOf>;

/** A message as it is now. */
export interface Shown {
  readonly state: State;
  /** The whole message, with its buttons and details. */
  readonly text: string;
  /** The states of all its versions, oldest first. */
  readonly states: readonly State[];
  readonly changedAt: number;
  readonly entry: Entry;
}

/** Follows the bot's answer to one command. */
export interface Answer {
  /** Waits until the message is no longer in progress. */
  result(): Promise<Shown>;
  until(what: string, holds: (shown: Shown) => boolean): Promise<Shown>;
}

export interface Chat {
  readonly user: string;
  send(command: string): Promise<Answer>;
  /** Sends a command, and waits for its result. */
  ask(command: string): Promise<Shown>;
  /** Waits for a message that Slack would notify the user of: a direct message, or a new one that mentions them. */
  notification(matching: RegExp): Promise<Shown>;
  /** Waits for any message that the user can see. */
  message(what: string, holds: (shown: Shown) => boolean): Promise<Shown>;
  press(shown: Shown, label: string): Promise<void>;
  /** All messages that the user can see. */
  messages(): readonly Shown[];
  transcript(): string;
}

const deadlineMs = 420_000;

export function openChat(slack: SlackStandIn, { user, channel }: Seat): Chat {
  const stored = ({ ts }: Entry) => slack.history.find((message) => message.ts === ts)?.versions ?? [];
  const show = (entry: Entry): Shown => ({
    state: stateOf(entry.text),
    text: showEntry(entry, namesOf(slack)),
    states: stored(entry).map(({ text }) => stateOf(text)),
    changedAt: entry.changedAt,
    entry,
  });
  const visible = (): readonly Entry[] =>
    slack.channelsOf(user).flatMap(({ id }) => slack.conversation(user, id));
  const send: Chat['send'] = async (text) => {
    const before = new Set(visible().map(({ ts }) => ts));
    const { kind } = await slack.say({ user, channel, text });
    if (kind !== 'acknowledged') throw new Error(`sending ${text}: ${kind}`);
    const isAnswer = ({ ts, fromApp, threadTs }: Entry): boolean =>
      fromApp && threadTs === undefined && !before.has(ts);
    const until: Answer['until'] = (what, holds) => {
      const look = (): Shown | false => {
        const entry = slack.conversation(user, channel).find(isAnswer);
        return entry !== undefined && holds(show(entry)) && show(entry);
      };
      return slack.until(look, `${what} after ${text}`, deadlineMs);
    };
    return { until, result: () => until('a result', ({ state }) => state !== 'working') };
  };
  const notifies = (entry: Entry): boolean =>
    entry.channel !== channel ||
    (entry.threadTs !== undefined && JSON.stringify(stored(entry)[0]).includes(`<@${user}>`));
  const messages = (): readonly Shown[] => visible().map(show);
  return {
    user,
    send,
    ask: async (command) => (await send(command)).result(),
    notification(matching) {
      const look = () =>
        visible()
          .filter(notifies)
          .map(show)
          .find(({ text }) => matching.test(text));
      return slack.until(look, `a notification that says ${matching}`, deadlineMs);
    },
    message: (what, holds) => slack.until(() => messages().find(holds), what, deadlineMs),
    press: ({ entry }, label) => press({ slack }, entry, label, user),
    messages,
    transcript: () =>
      messages()
        .map(({ text }) => text)
        .join('\n\n'),
  };
}
