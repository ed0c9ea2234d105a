import { dirname, join } from 'node:path';
import { freePort } from '../../../playground/free-port.ts';
import { startWorld, type World } from '../../../playground/world.ts';
import { bundleLibraries } from './bundle-libraries.ts';
import { timeProcess } from './measure-cli.ts';
import { milliseconds, type Row } from './report.ts';
import { startChild, untilReady } from './start-child.ts';
import { median, percentile } from './statistics.ts';

const rounds = 7;

/** From the start of the process until /readyz says so: caches filled, Slack connected. In turn, the first of each left out. */
export async function measureStart(bundle: string): Promise<readonly Row[]> {
  const port = await freePort();
  const world = await startWorld({ rateLimits: false, configuration: { web: { port } } });
  const source = join(import.meta.dirname, '../../../src/main.ts');
  const times = { bundle: [] as number[], source: [] as number[], libraries: [] as number[] };
  const libraries = await bundleLibraries(dirname(bundle));
  try {
    for (let round = -1; round < rounds; round += 1) {
      const one = await startOnce(world, port, bundle);
      const other = await startOnce(world, port, source);
      if (round < 0) continue;
      times.bundle.push(one);
      times.source.push(other);
      times.libraries.push(timeProcess([libraries]));
    }
  } finally {
    await world.close();
  }
  const describe = (all: readonly number[]): string =>
    `median ${milliseconds(median(all))}, slowest ${milliseconds(percentile(all, 100))}`;
  const ratio = median(times.bundle) / median(times.libraries);
  return [
    {
      what: 'start to ready, as a ratio to loading its libraries',
      measured: ratio.toFixed(2),
      target: '≤ 1.5',
      met: ratio <= 1.5,
    },
    { what: 'start to ready, bundle', measured: describe(times.bundle) },
    { what: 'start to ready, source', measured: describe(times.source) },
  ];
}

async function startOnce(world: World, port: number, file: string): Promise<number> {
  const began = performance.now();
  const bot = startChild([file, '--config', world.config], { env: world.env });
  try {
    await untilReady(port, bot);
    return performance.now() - began;
  } finally {
    await bot.stop();
  }
}
