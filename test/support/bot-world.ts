/** Runs the whole bot in the test process, connected to the mock servers. */

import { readFileSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { stringify } from 'yaml';
import type { Received } from '../../playground/http-stand-in.ts';
import { channels, people } from '../../playground/slack/seed.ts';
import { converse } from '../../playground/text-client.ts';
import { startWorld, type World, type WorldOptions } from '../../playground/world.ts';
import { type Bot, startBot } from '../../src/app.ts';
import type { Clock } from '../../src/core/clock.ts';
import { createLog, type Log, silentLog } from '../../src/core/log.ts';
import { readConfiguration } from '../../src/setup/config/load.ts';
import { fastClock, simulateDeadlines } from './fast-clock.ts';
import { pauseProcess } from './pause-process.ts';
import { waitFor } from './until.ts';

/** A running bot with its mock servers. They communicate over real sockets. */
export interface BotWorld extends World {
  readonly bot: Bot;
  /** Every request that the mock servers received. */
  readonly transcript: readonly Received[];
  /** The bot's trace-level log, starting at character offset `from`. */
  log(from?: number): string;
  /** Sends a command as a user. Resolves with the replies as text, and whether the last card reports success. */
  say(text: string, as?: string): Promise<{ readonly text: string; readonly good: boolean }>;
  /** Starts another bot instance against the same servers. */
  startReplica(): Promise<Bot>;
  /** Stops the bot and starts another, with these sections replaced. Doesn't wait for it to become ready. */
  restart(configuration?: object): Promise<Bot>;
}

export interface BotWorldOptions extends WorldOptions {
  readonly limits?: object;
  /** Default: 200, so that the rate limit doesn't delay the final state of consecutive cards. */
  readonly editsPerMinute?: number;
  /** The bot's clock. By default it runs five times as fast as real time, to shorten pauses. */
  readonly clock?: Clock;
  /** `slack.commands` of the configuration. */
  readonly slackCommands?: object;
  /** Breaks the servers before the bot starts. If set, startup doesn't wait for the bot to become ready. */
  readonly outOfOrder?: (world: World) => void;
}

/** If set, the process pauses at every nth request to a world's mocks, to show which tests depend on real time. */
const pauseEvery = Number(process.env['PAUSE_EVERY'] ?? 0);

/** Starts the mock servers and the bot, with short timings and no pause between rotations. `close` stops everything. */
export function startBotWorld(options: BotWorldOptions = {}): Promise<BotWorld> {
  return startBotWith(startWorld, options);
}

/** Like `startBotWorld`, with the servers that `startServers` provides. */
export async function startBotWith<Servers extends World>(
  startServers: (options: WorldOptions) => Promise<Servers>,
  options: BotWorldOptions,
): Promise<Servers & BotWorld> {
  simulateDeadlines();
  const transcript: Received[] = [];
  const world = await startServers({
    rateLimits: false,
    slackClock: fastClock(1),
    ...options,
    timing: { reconcileMs: 20, spreadMs: 10, rolloutMs: 100, reloaderMs: 20, ...options.timing },
    git: { pollSeconds: 1, ...options.git },
    record: (received) => {
      transcript.push(received);
      if (pauseEvery > 0 && transcript.length % pauseEvery === 0) pauseProcess(2_500);
      options.record?.(received);
    },
    configuration: {
      limits: {
        pauseSeconds: 0,
        rotationsPerDay: 50,
        syncSeconds: 5,
        rolloutSeconds: 5,
        settleSeconds: 0,
        watchSeconds: 0,
        ...options.limits,
      },
      operations: { leaseSeconds: 10 },
      // Alerts would be mistaken for replies, so tests that need them must enable them.
      alerts: undefined,
      ...options.configuration,
    },
  });
  // The chunks are kept separate: otherwise a test that polls for a line would join megabytes of text on every poll.
  const chunks: string[] = [];
  const sink = new PassThrough();
  sink.on('data', (chunk: Buffer) => void chunks.push(chunk.toString()));
  const log = createLog('trace', 'test', sink);
  const start = async (): Promise<Bot> => {
    const bot = await startReplicaOf(world, { ...options, log });
    const isUp = (): boolean => options.outOfOrder !== undefined || bot.problems().length === 0;
    await waitFor(isUp, 'the bot to be ready', 60_000);
    return bot;
  };
  options.outOfOrder?.(world);
  let bot = await start();
  const replicas: Bot[] = [];
  return {
    ...world,
    get slack() {
      return world.slack;
    },
    get bot() {
      return bot;
    },
    transcript,
    log(from = 0) {
      let [first, passed] = [0, 0];
      while (first < chunks.length && passed + (chunks[first]?.length ?? 0) <= from) {
        passed += chunks[first]?.length ?? 0;
        first += 1;
      }
      return chunks
        .slice(first)
        .join('')
        .slice(from - passed);
    },
    async say(text, as: string = people.admin) {
      const said: string[] = [];
      const write = (line: string): void => void said.push(line);
      // The quiet period is short because the bot's clock runs fast.
      const asked = { slack: world.slack, user: as, channel: channels.platform, write, quiet: 80 };
      const good = await converse(asked, text);
      return { text: said.join('\n'), good };
    },
    async startReplica() {
      const replica = await start();
      replicas.push(replica);
      return replica;
    },
    async restart(configuration) {
      await bot.close();
      bot = await startReplicaOf(world, { ...options, configuration, log });
      return bot;
    },
    async close() {
      await Promise.all([bot, ...replicas].map((each) => each.close()));
      await world.close();
    },
  };
}

interface ReplicaOptions extends Pick<BotWorldOptions, 'editsPerMinute' | 'clock' | 'slackCommands'> {
  readonly log?: Log;
  /** Overrides the world's configuration. */
  readonly configuration?: object;
}

/** Starts another bot instance in this process, without waiting for it to become ready. */
export function startReplicaOf(
  world: World,
  {
    log = silentLog,
    editsPerMinute = 200,
    clock = fastClock(5),
    configuration,
    slackCommands,
  }: ReplicaOptions = {},
): Promise<Bot> {
  const { slack, ...rest } = world.configuration as { readonly slack: object };
  const quick = { ...rest, ...configuration, slack: { editsPerMinute, commands: slackCommands, ...slack } };
  const loaded = readConfiguration(stringify(quick), world.config, {
    env: world.env,
    readFile: (path) => readFileSync(path, 'utf8'),
  });
  return startBot({ loaded, clock, log, version: 'test' });
}
