/** Compares ten clusters of 1,000 ExternalSecrets with one cluster of 10,000. */

import { startClustersWorld } from '../../../playground/clusters/world.ts';
import { freePort } from '../../../playground/free-port.ts';
import type { Received } from '../../../playground/http-stand-in.ts';
import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { seedSynthetic } from '../../../playground/kubernetes/seed-synthetic.ts';
import { waitFor } from '../../../playground/wait-for.ts';
import { startWorld, type World } from '../../../playground/world.ts';
import { askOften } from './ask.ts';
import { settledMemory } from './measure-cache.ts';
import type { FigureName } from './published.ts';
import { milliseconds, type Row } from './report.ts';
import { startChild, untilReady } from './start-child.ts';
import { median } from './statistics.ts';

const externalSecrets = 10_000;
const rounds = 3;
const target = 1.3;

interface Installation {
  readonly world: World;
  readonly clusters: number;
  readonly port: number;
  /** The API servers whose ExternalSecrets the bot has listed, and now watches. */
  readonly watched: Set<string>;
}

/** Times are in milliseconds, and memory is in MB. */
type Sample = Readonly<Record<'start' | 'list' | 'memory', number>>;

/** Runs the bundle against both installations in turn, and compares the medians. */
export async function measureClusters(bundle: string): Promise<readonly Row[]> {
  const [one, ten] = [await openInstallation(1), await openInstallation(10)];
  const [withOne, withTen]: [Sample[], Sample[]] = [[], []];
  try {
    for (let round = 0; round < rounds; round += 1) {
      withOne.push(await sample(bundle, one));
      withTen.push(await sample(bundle, ten));
    }
  } finally {
    await Promise.all([one.world.close(), ten.world.close()]);
  }
  const row = (
    key: keyof Sample,
    name: string,
    format: (value: number) => string,
    figure?: FigureName,
  ): Row => {
    const what = `10 clusters of 1,000 ExternalSecrets against one of 10,000: ${name}`;
    const baseline = median(withOne.map((each) => each[key]));
    const measured = median(withTen.map((each) => each[key]));
    const ratio = measured / baseline;
    if (Number.isNaN(ratio)) return { what, measured: 'not measured: /proc is not available' };
    return {
      what,
      measured: `${ratio.toFixed(2)} (${format(measured)} and ${format(baseline)})`,
      target: `≤ ${target}`,
      met: ratio <= target,
      ...(figure && { figures: { [figure]: ratio } }),
    };
  };
  return [
    row('memory', 'memory', (value) => `${value.toFixed(0)} MB`, 'memory with 10 clusters, ratio'),
    row('start', 'start', milliseconds, 'start with 10 clusters, ratio'),
    row('list', '/secret list', milliseconds),
  ];
}

async function openInstallation(clusters: number): Promise<Installation> {
  const port = await freePort();
  const watched = new Set<string>();
  const { objects } = seedSynthetic(externalSecrets / clusters);
  const options = {
    rateLimits: false,
    seed: { objects: [...seedHomelab().objects, ...objects] },
    configuration: { web: { port } },
    record({ server, url }: Received) {
      if (/\/externalsecrets\?.*watch=/.test(url)) watched.add(server);
    },
  };
  const world = await (clusters === 1
    ? startWorld(options)
    : startClustersWorld({ ...options, clusters, remoteObjects: objects }));
  return { world, clusters, port, watched };
}

async function sample(bundle: string, { world, clusters, port, watched }: Installation): Promise<Sample> {
  watched.clear();
  const began = performance.now();
  const bot = startChild([bundle, '--config', world.config], { env: world.env });
  try {
    await untilReady(port, bot);
    // The bot is ready without its remote clusters, so wait for those too.
    await waitFor(() => watched.size === clusters, 'the bot to load every cluster', 60_000);
    const start = performance.now() - began;
    const list = median(await askOften(world.slack, '/secret list', 300));
    return { start, list, memory: (await settledMemory(bot)) ?? Number.NaN };
  } finally {
    await bot.stop();
  }
}
