import { freePort } from '../../../playground/free-port.ts';
import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { seedSynthetic } from '../../../playground/kubernetes/seed-synthetic.ts';
import { startWorld, type World } from '../../../playground/world.ts';
import { ask, askOften } from './ask.ts';
import { milliseconds, type Row } from './report.ts';
import { type Child, pause, startChild, untilReady } from './start-child.ts';
import { median, percentile } from './statistics.ts';

const externalSecrets = 10_000;
/** With fewer samples, the p99 would be the slowest one. */
const rounds = 300;

/**
 * The bundle with 10,000 ExternalSecrets in its cache: how soon it is ready, how much memory it keeps, and how long
 * `/secret list` takes from the slash command to its answer in Slack.
 */
export async function measureFullCache(bundle: string): Promise<readonly Row[]> {
  const port = await freePort();
  const objects = [...seedHomelab().objects, ...seedSynthetic(externalSecrets).objects];
  const world = await startWorld({ rateLimits: false, seed: { objects }, configuration: { web: { port } } });
  const started = performance.now();
  const bot = startChild([bundle, '--config', world.config], { env: world.env });
  try {
    await untilReady(port, bot);
    const ready = performance.now() - started;
    const idle = await settledMemory(bot);
    const { ms: first } = await ask(world.slack, '/secret list');
    const all = await askOften(world.slack, '/secret list', rounds);
    const some = await askOften(world.slack, '/secret list synthetic-07', rounds);
    const afterwards = await settledMemory(bot);
    await bot.stop();
    const plain = await memoryWithoutSettings(bundle, world, port);
    return [
      {
        what: `/secret list, ${externalSecrets} ExternalSecrets`,
        measured: `${describe(all)}, the first ${milliseconds(first)}`,
      },
      { what: '  p99 as a ratio to the median', measured: (percentile(all, 99) / median(all)).toFixed(2) },
      { what: '/secret list of one namespace, 200 of them', measured: describe(some) },
      { what: `start to ready, bundle, ${externalSecrets} ExternalSecrets`, measured: milliseconds(ready) },
      ...memoryRows(idle, afterwards, plain),
    ];
  } finally {
    await bot.stop();
    await world.close();
  }
}

/** The same at rest without what the image sets. */
async function memoryWithoutSettings(
  bundle: string,
  world: World,
  port: number,
): Promise<number | undefined> {
  const bot = startChild([bundle, '--config', world.config], { env: world.env, plain: true });
  try {
    await untilReady(port, bot);
    return await settledMemory(bot);
  } finally {
    await bot.stop();
  }
}

function memoryRows(idle?: number, afterwards?: number, plain?: number): readonly Row[] {
  const what = `resident memory of the bundle, ${externalSecrets} ExternalSecrets`;
  if (idle === undefined || afterwards === undefined || plain === undefined)
    return [{ what, measured: 'not measured: no /proc here' }];
  return [
    {
      what,
      measured: `${idle.toFixed(0)} MB at rest, ${afterwards.toFixed(0)} MB after the lists`,
      figures: { 'memory at rest, MB': idle },
      target: '< 150 MB',
      met: Math.max(idle, afterwards) < 150,
    },
    { what: '  without the image’s settings', measured: `${plain.toFixed(0)} MB at rest` },
  ];
}

/** Memory once it has not moved by more than a hundredth for two seconds, or after ten. */
export async function settledMemory(bot: Child): Promise<number | undefined> {
  let last = bot.residentMb();
  let calm = 0;
  for (let look = 0; look < 20 && calm < 4; look += 1) {
    await pause(500);
    const now = bot.residentMb();
    if (now === undefined || last === undefined) return undefined;
    calm = Math.abs(now - last) < last / 100 ? calm + 1 : 0;
    last = now;
  }
  return last;
}

function describe(times: readonly number[]): string {
  return `median ${milliseconds(median(times))}, p99 ${milliseconds(percentile(times, 99))}`;
}
