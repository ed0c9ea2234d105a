/** Measures how the time and the memory of `/secret list` grow with the number of ExternalSecrets. */

import { freePort } from '../../../playground/free-port.ts';
import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { seedSynthetic, syntheticPath } from '../../../playground/kubernetes/seed-synthetic.ts';
import { homelab, type SeedSecret } from '../../../playground/vault/seed.ts';
import { startWorld } from '../../../playground/world.ts';
import { askOften, timeCompleteAnswer } from './ask.ts';
import { settledMemory } from './measure-cache.ts';
import { milliseconds, type Row } from './report.ts';
import { sampleSize } from './sample-size.ts';
import { startChild, untilReady } from './start-child.ts';
import { median } from './statistics.ts';

const sizes = [sampleSize(2_500, 250), sampleSize(10_000, 1_000)];

export async function measureInventory(bundle: string): Promise<readonly Row[]> {
  const samples: Sample[] = [];
  for (const size of sizes) samples.push(await sampleList(bundle, size));
  const growth = (field: 'warm' | 'addedMb'): string => (samples[1][field] / samples[0][field]).toFixed(1);
  return [
    ...samples.flatMap(({ cold, warm, reads, values, addedMb, totalMb }, index) => [
      {
        what: `/secret list --sort age, ${sizes[index]} ExternalSecrets`,
        measured: `median ${milliseconds(warm)}, the first ${milliseconds(cold)}`,
        target: '< 1 s',
        met: warm < 1_000,
      },
      { what: '  KV requests once warm; requests under the quota', measured: `${reads}; ${values}` },
      {
        what: '  resident memory',
        measured: `${totalMb.toFixed(0)} MB, ${addedMb.toFixed(0)} MB more than at rest`,
      },
    ]),
    {
      what: 'four times the secrets: time; added memory',
      measured: `${growth('warm')}; ${growth('addedMb')}`,
      figures: {
        'first list by age, s': samples[1].cold / 1000,
        'warm list by age, ms': samples[1].warm,
        'memory with cached metadata, MB': samples[1].totalMb,
      },
    },
  ];
}

type Sample = Readonly<Record<'cold' | 'warm' | 'reads' | 'values' | 'addedMb' | 'totalMb', number>>;

/** The Vault paths of the first `size` synthetic ExternalSecrets. */
export function syntheticPaths(size: number): readonly SeedSecret[] {
  return Array.from(
    { length: size },
    (_, index): SeedSecret => ({
      path: syntheticPath(index),
      keys: { password: 'password', 'api-key': 'hex' },
      version: 3,
      custom: { 'chatelaine-locations': 'api-key=vault-only', 'chatelaine-every': 'api-key=90d' },
    }),
  );
}

export async function sampleList(bundle: string, size: number): Promise<Sample> {
  const requests = { reads: 0, values: 0 };
  const port = await freePort();
  const world = await startWorld({
    rateLimits: false,
    seed: { objects: [...seedHomelab().objects, ...seedSynthetic(size).objects] },
    vaultSeed: [...homelab, ...syntheticPaths(size)],
    configuration: { web: { port }, alerts: undefined },
    record({ url }) {
      if (/^\/v1\/kv\/\w+\/synthetic\//.test(url)) requests[url.includes('/data/') ? 'values' : 'reads'] += 1;
    },
  });
  const bot = startChild([bundle, '--config', world.config], { env: world.env });
  try {
    await untilReady(port, bot);
    const restMb = (await settledMemory(bot)) ?? Number.NaN;
    const cold = await timeCompleteAnswer(world.slack, '/secret list --sort age');
    if (requests.reads < size) throw new Error('the list didn’t read every path');
    requests.reads = 0;
    const warm = median(await askOften(world.slack, '/secret list --sort age', 30));
    const totalMb = (await settledMemory(bot)) ?? Number.NaN;
    return { cold, warm, ...requests, totalMb, addedMb: totalMb - restMb };
  } finally {
    await bot.stop();
    await world.close();
  }
}
