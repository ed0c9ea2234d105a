import { setImmediate } from 'node:timers/promises';
import { inspect } from 'node:util';
import { freePort } from '../../../../playground/free-port.ts';
import { app, channels, people } from '../../../../playground/slack/seed.ts';
import {
  type SlackStandIn,
  type SlackOptions as StandInOptions,
  startSlack,
} from '../../../../playground/slack/stand-in.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import type { Log, LogFields } from '../../../../src/core/log.ts';
import {
  connectSlack,
  type SlackAdapter,
  type SlackOptions,
} from '../../../../src/interfaces/slack/connect.ts';
import { fastClock } from '../../../support/fast-clock.ts';
import { type FakeDispatcher, fakeDispatcher } from './fake-dispatcher.ts';

export interface Bot {
  readonly slack: SlackStandIn;
  readonly bot: SlackAdapter;
  readonly dispatcher: FakeDispatcher;
  readonly logged: LogLine[];
}

export interface LogLine extends LogFields {
  readonly level: string;
  readonly message: string;
}

export const robin = { user: people.requester, channel: channels.platform };
export const ada = { user: people.admin, channel: channels.platform };

const cleanups: (() => Promise<unknown>)[] = [];

/** Closes what a test has started, the latest first. */
export async function closeAll(): Promise<void> {
  for (const close of cleanups.splice(0).toReversed()) await close();
}

export function recordLog(lines: LogLine[]): Log {
  const at =
    (level: string) =>
    (fields: LogFields, message: string): void =>
      void lines.push({ ...fields, level, message });
  return { trace: at('trace'), debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

/** The Slack adapter with a mock server, not started yet. */
export async function prepareBot(
  options: Partial<SlackOptions> = {},
  standIn: StandInOptions = {},
): Promise<Bot> {
  const slack = await startSlack({ clock: fastClock(1), ...standIn });
  cleanups.push(() => slack.close());
  const logged: LogLine[] = [];
  const bot = connectSlack({
    mode: { mode: 'socket', appToken: app.appToken },
    botToken: app.botToken,
    slackApiUrl: slack.apiUrl,
    commands: { '/secret': 'secret', '/vault': 'vault' },
    clock: systemClock,
    log: recordLog(logged),
    drainTimeoutMs: 2_000,
    ...options,
  });
  cleanups.push(() => bot.close());
  return { slack, bot, dispatcher: fakeDispatcher(), logged };
}

export async function startBot(
  options: Partial<SlackOptions> = {},
  standIn: StandInOptions = {},
): Promise<Bot> {
  const all = await prepareBot(options, standIn);
  await all.bot.start(all.dispatcher);
  if (options.mode === undefined) await all.slack.until(() => all.slack.connections === 2, 'two connections');
  return all;
}

/** What a person currently sees in a channel, as text. */
export function visibleMessages(slack: SlackStandIn, user: string, channel: string): readonly string[] {
  return slack.conversation(user, channel).map(({ text }) => text);
}

export function everything(value: unknown): string {
  return inspect(value, { depth: 20, breakLength: Infinity, maxStringLength: Infinity, showHidden: true });
}

const signingSecret = app.signingSecret;

/** The Slack adapter with signed HTTP requests. */
export async function startHttpBot(
  skewSeconds = 0,
  options: Partial<SlackOptions> = {},
): Promise<Bot & { readonly port: number; readonly requestUrl: string }> {
  const port = await freePort();
  const requestUrl = `http://127.0.0.1:${port}/slack/events`;
  const mode = { mode: 'http', signingSecret, port, path: '/slack/events' } as const;
  const bot = await startBot({ mode, ...options });
  bot.slack.deliverTo({ requestUrl, signingSecret, skewSeconds });
  return { ...bot, port, requestUrl };
}

/** Drops a request's connection before it can be acknowledged. */
export function dropSocketsOnceKept({
  slack,
  bot,
  dispatcher,
}: Pick<Bot, 'slack' | 'bot' | 'dispatcher'>): void {
  const { receive } = dispatcher;
  dispatcher.receive = async (request) => {
    slack.dropSockets();
    while (bot.health().connections > 0) await setImmediate();
    return receive(request);
  };
}
