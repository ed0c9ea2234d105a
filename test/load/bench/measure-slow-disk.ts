/** Measures how much longer a rotation takes if etcd runs on an SD card. */

import { freePort } from '../../../playground/free-port.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { stateOf } from '../../../playground/text-client.ts';
import { startWorld, type World } from '../../../playground/world.ts';
import { Latency, type Profile, profiles } from '../../support/latency.ts';
import { type BotProcess, startBotProcess } from '../../support/start-bot.ts';
import { judge, type Row } from './report.ts';
import { sampleSize } from './sample-size.ts';
import { pause } from './start-child.ts';
import { median } from './statistics.ts';

const app = 'media/jellyfin';
const rounds = sampleSize(5, 1);
const sdCard = profiles['SD card'];

export async function measureSlowDisk(bundle: string): Promise<readonly Row[]> {
  const [quick, slow] = await Promise.all([measureProfile(bundle, {}), measureProfile(bundle, sdCard)]);
  const seconds = (ms: number): string => (ms / 1000).toFixed(0);
  const describe = (name: string, { rotationsMs, leakMs }: typeof quick): readonly Row[] => [
    {
      what: `rotation, ${name}`,
      measured: `${seconds(median(rotationsMs))} s (${rotationsMs.map(seconds).join(', ')})`,
    },
    { what: `/secret leaked for one key, ${name}`, measured: `${seconds(leakMs)} s` },
  ];
  return [
    ...describe('without delay', quick),
    ...describe('on an SD card', slow),
    judge('  median rotation, as a ratio', median(slow.rotationsMs) / median(quick.rotationsMs), 2.5),
  ];
}

/** Throws if a pod takes over any work. */
async function measureProfile(bundle: string, profile: Profile) {
  const latency = new Latency();
  const world = await startWorld({
    gate: latency.gate,
    worker: true,
    git: { pollSeconds: undefined },
    // All timings keep their defaults.
    configuration: { limits: { rotationsPerDay: 50 }, alerts: undefined, log: { level: 'info' } },
  });
  const bots: BotProcess[] = [];
  try {
    for (const port of [await freePort(), await freePort()]) {
      const configuration = { ...world.configuration, web: { port } };
      bots.push(await startBotProcess({ configuration, env: world.env, program: bundle }));
    }
    await Promise.all(bots.map(({ ready }) => ready));
    const rotationsMs: number[] = [];
    for (let round = 0; round < rounds; round += 1) {
      // The stalls hit each rotation at another step.
      latency.start(profile, world.kubernetes.faults);
      await pause((round / rounds) * sdCard.stalls.everyMs);
      rotationsMs.push(await timeChange(world, `/secret rotate ${app} api-key`));
    }
    const leakMs = await timeChange(world, `/secret leaked ${app} api-key --confirm`);
    if (bots.some((bot) => bot.output().includes('operation taken over')))
      throw new Error('a pod took over an operation');
    return { rotationsMs, leakMs };
  } finally {
    latency.stop();
    await Promise.all(bots.map((bot) => bot.kill()));
    await world.close();
  }
}

/** Throws unless the command is acknowledged, writes one version, and ends green without a red or orange reply. */
async function timeChange({ slack, vault }: World, text: string): Promise<number> {
  const version = (): number => vault.versions(app)[0]?.version ?? 0;
  const [began, earlier, before] = [performance.now(), slack.history.length, version()];
  const { kind } = await slack.say({ user: people.admin, channel: channels.platform, text });
  if (kind !== 'acknowledged') throw new Error(`${text}: ${kind}`);
  const findResult = () =>
    slack.history
      .slice(earlier)
      .flatMap(({ threadTs, versions }) => (threadTs === undefined ? versions : []))
      .find((each) => ['success', 'warning', 'failure'].includes(stateOf(each.text)));
  const result = await slack.until(findResult, `the result of ${text}`, 600_000);
  if (stateOf(result.text) !== 'success') throw new Error(`${text} got the wrong answer: ${result.text}`);
  if (version() !== before + 1) throw new Error(`${text} wrote ${version() - before} versions`);
  return performance.now() - began;
}
