/** Two whole bot pods with the shipped timings, behind mock servers that are slow. */

import { Writable } from 'node:stream';
import { freePort } from '../../../playground/free-port.ts';
import { pause } from '../../../playground/kubernetes/controller.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import type { StoredMessage } from '../../../playground/slack/shapes.ts';
import { namesOf, showEntry, stateOf } from '../../../playground/text-client.ts';
import { startWorld, type World, type WorldOptions } from '../../../playground/world.ts';
import type { Bot } from '../../../src/app.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { createLog, type Log } from '../../../src/core/log.ts';
import { startReplicaOf } from '../../support/bot-world.ts';
import { Latency, type Profile } from '../../support/latency.ts';
import { skipIdleTime } from '../../support/skip-idle-time.ts';
import { cardsOf } from '../bot/ask.ts';

export const app = 'media/jellyfin';
export const rotate = `/secret rotate ${app} api-key`;

export interface SlowWorld extends World {
  readonly latency: Latency;
  readonly log: Log;
  /** Sends a command as an admin. Throws unless it is acknowledged in time. */
  say(text: string): Promise<void>;
  /** The app's value in Vault. */
  value(): string;
  /** Waits until no message is in progress and nothing has changed for a while, and tells what has happened. */
  outcome(): Promise<Outcome>;
}

/** The outcome of a rotation with a good value. */
export const rotated = {
  titles: [`✅ Rotated api-key in ${app}`],
  wasGreen: true,
  wasRed: false,
  blamesStoppedPod: false,
  versions: 1,
  restarts: 1,
  takeovers: 0,
};

/** The outcome of a rotation whose value crashes the app. */
export const undone = {
  ...rotated,
  titles: [`🟠 Undid the rotation of api-key in ${app}, because the new value broke Deployment ${app}`],
  wasGreen: false,
  versions: 2,
  restarts: 2,
};

type Outcome = Awaited<ReturnType<ReturnType<typeof observe>>>;

interface SlowOptions extends Pick<WorldOptions, 'timing'> {
  readonly profile?: Profile;
  readonly limits?: object;
}

/** Runs `play` in simulated time. Only one world can run at a time. */
export async function inSlowWorld<T>(
  { profile = {}, limits = {}, timing }: SlowOptions,
  play: (world: SlowWorld) => Promise<T>,
): Promise<T> {
  const latency = new Latency();
  const lines: string[] = [];
  const sink = new Writable({
    write(line, _encoding, done) {
      lines.push(String(line));
      done();
    },
  });
  const log = createLog('info', 'test', sink);
  const bots: Bot[] = [];
  await using stack = new AsyncDisposableStack();
  stack.defer(skipIdleTime());
  const world = await startWorld({
    gate: latency.gate,
    worker: true,
    timing,
    git: { pollSeconds: undefined },
    // Alerts would be mistaken for replies.
    configuration: { limits, alerts: undefined },
  });
  stack.defer(async () => {
    latency.stop();
    await Promise.all(bots.map((bot) => bot.close()));
    await world.close();
  });
  const ports = [await freePort(), await freePort()];
  for (const port of ports) {
    const web = { port: await freePort(), page: { port, publicUrl: `http://127.0.0.1:${ports[0]}` } };
    const options = { log, clock: systemClock, editsPerMinute: 40, configuration: { web } };
    bots.push(await startReplicaOf(world, options));
  }
  await until('the bots are ready', () => bots.every((bot) => bot.problems().length === 0));
  latency.start(profile, world.kubernetes.faults);
  return await play({
    ...world,
    latency,
    log,
    async say(text) {
      const { kind } = await world.slack.say({ user: people.admin, channel: channels.platform, text });
      if (kind !== 'acknowledged') throw new Error(`${text}: ${kind}`);
    },
    value: () => world.vault.read(app).data['api-key'],
    outcome: observe(world, lines),
  });
}

/** Like `until` in test/support, on this world's clock. */
export async function until(what: string, holds: () => boolean, withinMs = 600_000): Promise<void> {
  const end = Date.now() + withinMs;
  while (!holds()) {
    if (Date.now() > end) throw new Error(`waited ${withinMs} ms in vain until ${what}`);
    await pause(250);
  }
}

/** Long enough for a stall, and then for another pod to find an abandoned journal. */
const quietMs = 70_000;

function observe({ slack, vault, kubernetes }: World, logLines: readonly string[]) {
  const version = (): number => vault.versions(app)[0].version;
  const generation = (): number => kubernetes.object('Deployment', 'media', 'jellyfin').metadata.generation;
  const before = { version: version(), generation: generation(), time: Date.now() };
  let changedAt = Date.now();
  slack.onChange(() => {
    changedAt = Date.now();
  });
  return async () => {
    changedAt = Date.now();
    const shown = () => cardsOf({ slack }).filter((each) => each.threadTs === undefined && !each.ephemeral);
    const isWorking = (): boolean => shown().some(({ text }) => stateOf(text) === 'working');
    await until('the work has ended', () => Date.now() - changedAt > quietMs && !isWorking());
    const all = slack.history;
    if (process.env['SHOW_SLOW'] === '1') console.log(describeRun(all, logLines, before.time));
    // These include threads, private replies and earlier versions.
    const states = all.flatMap(({ versions }) => versions.map(({ text }) => stateOf(text)));
    return {
      /** The first line of each message in the channel. */
      titles: shown().map((entry) => showEntry(entry, namesOf(slack)).split('\n')[0]),
      wasGreen: states.includes('success'),
      wasRed: states.includes('failure'),
      blamesStoppedPod: /pod[^.]* stopped|another pod/.test(JSON.stringify(all)),
      versions: version() - before.version,
      restarts: generation() - before.generation,
      takeovers: logLines.filter((line) => JSON.parse(line).msg === 'operation taken over').length,
    };
  };
}

function describeRun(messages: readonly StoredMessage[], logLines: readonly string[], start: number): string {
  const events = [
    ...messages.flatMap(({ versions }, index) =>
      versions.map(({ at, text }) => ({ at, text: `message ${index}: ${text}` })),
    ),
    ...logLines.map((line) => ({ at: new Date(JSON.parse(line).time).getTime(), text: line.trim() })),
  ];
  return events
    .filter(({ at }) => at > start)
    .toSorted((a, b) => a.at - b.at)
    .map(({ at, text }) => `${((at - start) / 1000).toFixed(1)} s ${text}`)
    .join('\n');
}
