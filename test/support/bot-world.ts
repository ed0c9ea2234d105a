import { readFileSync } from 'node:fs';
import { PassThrough } from 'node:stream';
import { stringify } from 'yaml';
import type { Received } from '../../playground/http-stand-in.ts';
import { channels, people } from '../../playground/slack/seed.ts';
import { converse } from '../../playground/text-client.ts';
import { waitFor } from '../../playground/wait-for.ts';
import type { World, WorldOptions } from '../../playground/world.ts';
import { startWorld } from '../../playground/world.ts';
import type { Bot } from '../../src/app.ts';
import { startBot } from '../../src/app.ts';
import { readConfiguration } from '../../src/config/load.ts';
import type { Clock } from '../../src/core/clock.ts';
import type { Log } from '../../src/core/log.ts';
import { createLog, silentLog } from '../../src/core/log.ts';
import { hastyClock } from './hasty-clock.ts';

/** The whole bot in this process, over real sockets against the stand-ins. */
export interface BotWorld extends World {
  readonly bot: Bot;
  /** Everything the stand-ins received. */
  readonly transcript: readonly Received[];
  /** The bot's log at trace level, from this character on. */
  log(from?: number): string;
  /** Says a line as a person and resolves with what they were answered, as text, and whether the last card is a success. */
  say(text: string, as?: string): Promise<{ readonly text: string; readonly good: boolean }>;
  /** Another replica of the bot over the same world. */
  startReplica(): Promise<Bot>;
}

export interface BotWorldOptions extends WorldOptions {
  readonly limits?: object;
  /** 200 unless told, so that many cards in a row don't wait for their last state. */
  readonly editsPerMinute?: number;
  /** The bot's. Five seconds go by in each, unless told: nobody wants to see its pauses. */
  readonly clock?: Clock;
  /** `slack.commands` of the configuration. */
  readonly slackCommands?: object;
  /** Puts the world out of order before the bot starts; then the bot need not become ready. */
  readonly outOfOrder?: (world: World) => void;
}

/** Starts the stand-ins and the bot, quick and without pauses between rotations; `close` ends all of it. */
export async function startBotWorld(options: BotWorldOptions = {}): Promise<BotWorld> {
  const transcript: Received[] = [];
  const world = await startWorld({
    rateLimits: false,
    ...options,
    timing: { reconcileMs: 20, spreadMs: 10, rolloutMs: 100, reloaderMs: 20, ...options.timing },
    git: { pollSeconds: 1, ...options.git },
    record: (received) => {
      transcript.push(received);
      options.record?.(received);
    },
    configuration: {
      limits: {
        pauseSeconds: 0,
        rotationsPerDay: 50,
        syncSeconds: 5,
        rolloutSeconds: 5,
        ...options.limits,
      },
      operations: { leaseSeconds: 10 },
      // Alerts would be taken for answers; tests that want them say so.
      alerts: undefined,
      ...options.configuration,
    },
  });
  // Apart from each other: who waits for a line would put all megabytes together at each look.
  const chunks: string[] = [];
  const sink = new PassThrough();
  sink.on('data', (chunk: Buffer) => void chunks.push(chunk.toString()));
  const log = createLog('trace', 'test', sink);
  const start = async (): Promise<Bot> => {
    const bot = await startReplicaOf(world, { ...options, log });
    const isUp = (): boolean => options.outOfOrder !== undefined || bot.problems().length === 0;
    await waitFor(isUp, 'the bot to be ready', 10_000);
    return bot;
  };
  options.outOfOrder?.(world);
  const bot = await start();
  const replicas: Bot[] = [];
  return {
    ...world,
    get slack() {
      return world.slack;
    },
    bot,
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
      // As much for a bot whose clock hastes as it is for a person.
      const asked = { slack: world.slack, user: as, channel: channels.platform, write, quiet: 80 };
      const good = await converse(asked, text);
      return { text: said.join('\n'), good };
    },
    async startReplica() {
      const replica = await start();
      replicas.push(replica);
      return replica;
    },
    async close() {
      await Promise.all([bot, ...replicas].map((each) => each.close()));
      await world.close();
    },
  };
}

interface ReplicaOptions extends Pick<BotWorldOptions, 'editsPerMinute' | 'clock' | 'slackCommands'> {
  readonly log?: Log;
  /** Over the configuration of the world. */
  readonly configuration?: object;
}

/** One more replica of the bot in this process, which need not be ready yet. */
export function startReplicaOf(
  world: World,
  {
    log = silentLog,
    editsPerMinute = 200,
    clock = hastyClock(5),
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
