/** Measures what `/secret list --sort age` costs if 10,000 keys are overdue, and whether it holds up another command. */

import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { seedSynthetic } from '../../../playground/kubernetes/seed-synthetic.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import type { SlackStandIn } from '../../../playground/slack/stand-in.ts';
import { homelab } from '../../../playground/vault/seed.ts';
import { waitFor } from '../../../playground/wait-for.ts';
import { timeCompleteAnswer, UnacknowledgedError } from './ask.ts';
import { syntheticPaths } from './measure-inventory.ts';
import { milliseconds, type Row } from './report.ts';
import { sampleSize } from './sample-size.ts';
import { type Child, pause } from './start-child.ts';
import { median } from './statistics.ts';
import { withBot } from './with-bot.ts';

const size = sampleSize(10_000, 1_000);
const command = '/secret list --sort age';
const [warmUps, rounds] = [2, sampleSize(7, 2)];
const slackLimitMs = 3_000;

/** How long after the list the other command is sent. */
const delaysMs = [20, 100, 250];

export const largeList = {
  cpuMs: `CPU time of a warm list of ${size} overdue keys`,
  peakMb: '  peak memory since the start',
  acknowledgedMs: '  slowest acknowledgement of a sync that is sent meanwhile',
} as const;

type Sample = Readonly<Record<keyof typeof largeList, number>>;

export async function measureLargeList(bundle: string): Promise<readonly Row[]> {
  const { cpuMs, peakMb, acknowledgedMs } = await sampleLargeList(bundle);
  return [
    {
      what: largeList.cpuMs,
      measured: `median ${milliseconds(cpuMs)}`,
      figures: { 'CPU time of a list of overdue keys, ms': cpuMs },
    },
    {
      what: largeList.peakMb,
      measured: `${peakMb.toFixed(0)} MB`,
      figures: { 'peak memory of a list of overdue keys, MB': peakMb },
    },
    {
      what: largeList.acknowledgedMs,
      measured: milliseconds(acknowledgedMs),
      target: `< ${slackLimitMs} ms`,
      met: acknowledgedMs < slackLimitMs,
    },
  ];
}

/** A command that Slack gives up on counts as infinitely slow. */
export function sampleLargeList(bundle: string): Promise<Sample> {
  const options = {
    seed: { objects: [...seedHomelab().objects, ...seedSynthetic(size).objects] },
    vaultSeed: [...homelab, ...syntheticPaths(size)],
    configuration: { alerts: undefined },
  };
  return withBot(bundle, options, async ({ slack }, bot) => {
    await timeCompleteAnswer(slack, command);
    await untilIdle(bot);
    const cpu: number[] = [];
    for (let round = -warmUps; round < rounds; round += 1) {
      const before = bot.cpuMs();
      await list(slack, bot);
      if (round >= 0) cpu.push(bot.cpuMs() - before);
    }
    const waits: number[] = [];
    for (const delayMs of delaysMs) {
      const [, waitMs] = await Promise.all([list(slack, bot), pause(delayMs).then(() => timeSync(slack))]);
      waits.push(waitMs);
    }
    return { cpuMs: median(cpu), peakMb: bot.peakMb(), acknowledgedMs: Math.max(...waits) };
  });
}

/** On a busy machine, 0.9.0 misses Slack's deadline for the list itself. It still does all the work. */
async function list(slack: SlackStandIn, bot: Child): Promise<void> {
  try {
    await timeCompleteAnswer(slack, command);
  } catch (error) {
    if (!(error instanceof UnacknowledgedError)) throw error;
    console.error(error.message);
  }
  await untilIdle(bot);
}

/** A change is saved before it is acknowledged, which takes several turns of the event loop. */
async function timeSync(slack: SlackStandIn): Promise<number> {
  await waitFor(() => slack.connections > 0, 'the bot to connect to Slack', 60_000);
  const text = '/secret sync media/jellyfin';
  const { kind, tookMs } = await slack.say({ user: people.requester, channel: channels.media, text });
  return kind === 'acknowledged' ? tookMs : Number.POSITIVE_INFINITY;
}

async function untilIdle(bot: Child): Promise<void> {
  for (let before = 0; bot.cpuMs() - before > 10; await pause(500)) before = bot.cpuMs();
}
