/** Compares this checkout with another one, by running their bundles in turn against the same mock servers. */

import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { seedSynthetic, syntheticWorkloads } from '../../../playground/kubernetes/seed-synthetic.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { stateOf } from '../../../playground/text-client.ts';
import { homelab } from '../../../playground/vault/seed.ts';
import { waitFor } from '../../../playground/wait-for.ts';
import type { World } from '../../../playground/world.ts';
import { ask, askOften } from './ask.ts';
import { buildBundle } from './build-bundle.ts';
import { commonOptions, withoutSettleTime } from './common-options.ts';
import { settledMemory } from './measure-cache.ts';
import { sampleList, syntheticPaths } from './measure-inventory.ts';
import { largeList, sampleLargeList } from './measure-large-list.ts';
import { sampleSealAlert } from './measure-seal.ts';
import { measureUnreadPaths } from './measure-unread-paths.ts';
import type { Row } from './report.ts';
import { sampleSize } from './sample-size.ts';
import { appName, clusterSeed, vaultSeed } from './seed-rotations.ts';
import { pause } from './start-child.ts';
import { median } from './statistics.ts';
import { type BenchOptions, withBot } from './with-bot.ts';

const rotationsPerRound = 8;
const externalSecrets = 10_000;
const listedSecrets = 2_500;

const comparisons = [
  { name: 'rotation', run: measureRotations, rounds: 20, maxRatio: 1.05 },
  { name: 'list', run: measureWarmList, rounds: 8, maxRatio: 1.05 },
  { name: 'cache', run: measureFullCache, rounds: 8, maxRatio: 1.05 },
  { name: 'seal', run: measureSealAlert, rounds: sampleSize(5, 2), maxRatio: 1.05 },
  { name: 'idle', run: measureIdleCpu, rounds: sampleSize(4, 2), maxRatio: 1.1, isIdle: true },
  { name: 'references', run: measureIdleWorkloads, rounds: sampleSize(5, 1), maxRatio: 1.1, isIdle: true },
  { name: 'paths', run: measureUnreadPaths, rounds: sampleSize(3, 1), maxRatio: 1.1 },
  { name: 'views', run: measureViews, rounds: sampleSize(3, 1), maxRatio: 1.1 },
  { name: 'large-list', run: measureOverdueList, rounds: sampleSize(3, 1), maxRatio: 1.1 },
  { name: 'pods', run: measureManyPods, rounds: 3, maxRatio: 1.1 },
];

type Side = 'ours' | 'theirs';

type AddSample = (what: string, value: number | undefined) => void;

/** Runs the named comparisons, or all of them. */
export async function measureAgainst(checkout: string, names: readonly string[]): Promise<readonly Row[]> {
  const known = comparisons.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new Error(`There is no comparison named ${unknown}. Choose from: ${known.join(', ')}`);
  }
  const bundles = { ours: buildBundle(), theirs: buildBundle(checkout) };
  const rows: Row[] = [];
  for (const each of comparisons) {
    if (names.length === 0 || names.includes(each.name)) rows.push(...(await compare(bundles, each)));
  }
  return rows;
}

async function compare(
  bundles: Readonly<Record<Side, string>>,
  { run, rounds, maxRatio, isIdle }: (typeof comparisons)[number],
): Promise<readonly Row[]> {
  const samples = new Map<string, { ours: number[]; theirs: number[] }>();
  const measure = (side: Side): Promise<void> =>
    run(bundles[side], (what, value) => {
      const both = samples.get(what) ?? { ours: [], theirs: [] };
      if (value !== undefined) samples.set(what, { ...both, [side]: [...both[side], value] });
    });
  for (let round = 0; round < rounds; round += 1) {
    // The order alternates, so that a machine that gets slower or faster favours neither side.
    const sides: readonly Side[] = round % 2 === 0 ? ['ours', 'theirs'] : ['theirs', 'ours'];
    // Idle bots don't compete, so they run at the same time, and any other load affects both alike.
    if (isIdle) await Promise.all(sides.map(measure));
    else for (const side of sides) await measure(side);
  }
  return [...samples].map(([what, { ours, theirs }]) => {
    const ratio = median(ours) / median(theirs);
    const measured = `${ratio.toFixed(3)} (medians ${median(ours).toFixed(0)} and ${median(theirs).toFixed(0)}, n = ${ours.length})`;
    return { what, measured, target: `≤ ${maxRatio}`, met: ratio <= maxRatio };
  });
}

async function measureRotations(bundle: string, record: AddSample): Promise<void> {
  const options = {
    ...withoutSettleTime,
    seed: clusterSeed(rotationsPerRound + 1),
    vaultSeed: vaultSeed(rotationsPerRound + 1),
    // External Secrets takes as long as the real one does; pods are ready at once.
    timing: { reconcileMs: 85, spreadMs: 0, rolloutMs: 1 },
  };
  await withBot(bundle, options, async (world, bot, startMs) => {
    record('start to ready, ms', startMs);
    for (let app = 0; app <= rotationsPerRound; app += 1) {
      const took = await rotate(world, appName(app));
      // The first rotation warms the process up.
      if (app > 0) record('rotation, from the command to the success message, ms', took);
    }
    record('resident memory after the rotations, MB', bot.residentMb());
  });
}

async function measureWarmList(bundle: string, record: AddSample): Promise<void> {
  const { warm } = await sampleList(bundle, listedSecrets);
  record(`warm list of ${listedSecrets} ExternalSecrets by age, ms`, warm);
}

async function measureOverdueList(bundle: string, record: AddSample): Promise<void> {
  const { cpuMs, peakMb, acknowledgedMs } = await sampleLargeList(bundle);
  record(`${largeList.cpuMs}, ms`, cpuMs);
  record(`${largeList.peakMb}, MB`, peakMb);
  record(`${largeList.acknowledgedMs}, ms`, acknowledgedMs);
}

async function measureFullCache(bundle: string, record: AddSample): Promise<void> {
  const objects = [...seedHomelab().objects, ...seedSynthetic(externalSecrets).objects];
  await withBot(bundle, { ...commonOptions, seed: { objects } }, async (_world, bot, startMs) => {
    record(`start to ready with ${externalSecrets} ExternalSecrets, ms`, startMs);
    record(`resident memory with ${externalSecrets} ExternalSecrets, MB`, await settledMemory(bot));
  });
}

async function measureSealAlert(bundle: string, record: AddSample): Promise<void> {
  record('from a seal halfway between two polls to its alert, ms', await sampleSealAlert(bundle));
}

async function measureIdleCpu(bundle: string, record: AddSample): Promise<void> {
  const objects = [...seedHomelab().objects, ...seedSynthetic(externalSecrets).objects];
  const configuration = { ...commonOptions.configuration, alerts: { channel: channels.media } };
  await withBot(bundle, { ...commonOptions, configuration, seed: { objects } }, async (_world, bot) => {
    // V8 collects the garbage of the start, and compiles the loops, during the first seconds.
    await pause(30_000);
    const before = bot.cpuMs();
    await pause(120_000);
    record(
      `CPU time in two idle minutes with ${externalSecrets} ExternalSecrets and alerts, ms`,
      bot.cpuMs() - before,
    );
  });
}

async function measureIdleWorkloads(bundle: string, record: AddSample): Promise<void> {
  const synthetic = [...seedSynthetic(externalSecrets).objects, ...syntheticWorkloads(externalSecrets)];
  const seed = { objects: [...seedHomelab().objects, ...synthetic] };
  const configuration = { ...commonOptions.configuration, alerts: { channel: channels.media } };
  let scanned = 0;
  const options: BenchOptions = {
    ...commonOptions,
    configuration,
    seed,
    hasMetrics: true,
    record({ url }) {
      if (url.includes('/metadata/synthetic/')) scanned += 1;
    },
  };
  await withBot(bundle, options, async (_world, bot) => {
    const what = `${externalSecrets} ExternalSecrets, as many Deployments that name their keys, and alerts`;
    await waitFor(() => scanned >= externalSecrets, 'the first scan', 300_000);
    await pause(12_000);
    const before = bot.cpuMs();
    record(`CPU time to start and read all metadata with ${what}, ms`, before);
    await pause(sampleSize(120_000, 5_000));
    record(`CPU time while idle with ${what}, ms`, bot.cpuMs() - before);
    record(`resident memory with ${what}, MB`, await settledMemory(bot));
  });
}

/** Nothing is due, so the time goes into comparing each workload's keys with its Secret's. Half of those have a template. */
async function measureViews(bundle: string, record: AddSample): Promise<void> {
  const { objects } = seedSynthetic(externalSecrets);
  const data = { password: '{{ .password }}', 'api-key': '{{ index . "api-key" }}' };
  for (const [index, { spec }] of objects.filter(({ kind }) => kind === 'ExternalSecret').entries())
    if (index % 2 === 0) spec.target.template = { data };
  const seed = { objects: [...seedHomelab().objects, ...objects, ...syntheticWorkloads(externalSecrets)] };
  const paths = syntheticPaths(externalSecrets).map((each) => ({ ...each, custom: {} }));
  const options = { ...commonOptions, seed, vaultSeed: [...homelab, ...paths] };
  await withBot(bundle, options, async ({ slack }, bot) => {
    for (const command of ['list', 'todo']) {
      const what = `${command} with ${externalSecrets} secrets and Deployments`;
      const times = await askOften(slack, `/secret ${command}`, 15);
      for (const took of times) record(`warm ${what}, ms`, took);
      record(`resident memory after ${what}, MB`, await settledMemory(bot));
    }
  });
}

async function measureManyPods(bundle: string, record: AddSample): Promise<void> {
  const synthetic = [...seedSynthetic(externalSecrets).objects, ...syntheticWorkloads(externalSecrets)];
  const objects = [...seedHomelab().objects, ...synthetic];
  await withBot(bundle, { ...commonOptions, seed: { objects } }, async ({ slack }, bot) => {
    const what = `resident memory with ${externalSecrets} ExternalSecrets and pods`;
    record(`${what}, at rest, MB`, await settledMemory(bot));
    // These commands look at pods, so they would fill a cache.
    await ask(slack, '/secret list');
    for (let index = 0; index < 10; index += 1) {
      await ask(slack, `/secret list synthetic-0${index}`);
      await ask(slack, `/secret status synthetic-0${index}/app-0000${index}`);
    }
    record(`${what}, after list and status, MB`, await settledMemory(bot));
  });
}

async function rotate({ slack }: World, app: string): Promise<number> {
  const began = performance.now();
  const isDone = (): boolean =>
    slack
      .conversation(people.admin, channels.platform)
      .some(({ fromApp, text }) => fromApp && text.includes(app) && stateOf(text) === 'success');
  await slack.say({
    user: people.admin,
    channel: channels.platform,
    text: `/secret rotate bench/${app} api-key`,
  });
  await slack.until(isDone, `the rotation of ${app}`, 30_000);
  return performance.now() - began;
}
