/** Measures how the cost of `/secret leaked` grows with the number of paths. */

import { channels, people } from '../../../playground/slack/seed.ts';
import { FinalCards } from './real/final-cards.ts';
import { judge, milliseconds, type Row } from './report.ts';
import { sampleSize } from './sample-size.ts';
import { clusterSeed, vaultSeed } from './seed-rotations.ts';
import { type BenchOptions, withBot } from './with-bot.ts';

const [few, many] = [sampleSize(100, 10), sampleSize(1_000, 100)];

export async function measureLeak(bundle: string): Promise<readonly Row[]> {
  const small = await replaceAll(bundle, few);
  console.error(
    `  ${few} paths took ${(small.ms / 1000).toFixed(0)} s and ${milliseconds(small.cpuMs)} of CPU`,
  );
  const large = await replaceAll(bundle, many);
  const describe = (paths: number, { ms, cpuMs, peakMb }: typeof small): Row => ({
    what: `/secret leaked, ${paths} paths`,
    measured: `${(ms / 1000).toFixed(1)} s, ${milliseconds(cpuMs / paths)} of CPU per path, peak ${peakMb.toFixed(0)} MB`,
  });
  const growth = (key: keyof typeof small): number => large[key] / many / (small[key] / few);
  return [
    describe(few, small),
    {
      ...describe(many, large),
      figures: { 'leak of 1,000 paths, s': large.ms / 1000, 'leak of 1,000 paths, MB': large.peakMb },
    },
    judge('  time per path, as a ratio', growth('ms'), 1.3),
    judge('  CPU time per path, as a ratio', growth('cpuMs'), 1.3),
    judge('  peak memory per path, as a ratio', growth('peakMb'), 1),
  ];
}

function replaceAll(bundle: string, paths: number) {
  const finals = new FinalCards();
  const options: BenchOptions = {
    seed: clusterSeed(paths),
    vaultSeed: vaultSeed(paths),
    // External Secrets takes as long as the real one does, and pods are ready at once.
    timing: { reconcileMs: 85, spreadMs: 0, rolloutMs: 1 },
    gate: (moment, received) => (moment === 'done' ? finals.hear(received) : undefined),
    configuration: { alerts: undefined },
  };
  return withBot(bundle, options, async ({ slack }, bot) => {
    const [began, cpuBefore] = [performance.now(), bot.cpuMs()];
    const ended = finals.next(1, 3_600_000);
    await slack.say({
      user: people.admin,
      channel: channels.platform,
      text: '/secret leaked bench --confirm',
    });
    const [text = ''] = await ended;
    if (!text.includes(`Replaced ${paths} leaked values`)) throw new Error(`the command failed: ${text}`);
    return { ms: performance.now() - began, cpuMs: bot.cpuMs() - cpuBefore, peakMb: bot.peakMb() };
  });
}
