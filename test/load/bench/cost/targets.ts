/** Measures whether the bulk commands cost what they change, and whether the CLI fits into a bot pod. */

import { judge, milliseconds, type Row } from '../report.ts';
import { sampleSize } from '../sample-size.ts';
import { appName } from '../seed-rotations.ts';
import { memoryOf, pause } from '../start-child.ts';
import { plainApps, teams, widePaths } from './shapes.ts';
import { type Cost, chartLimitMb, withSite } from './site.ts';

/** The limit that earlier charts had, and that people have pinned. */
const pinnedLimitMb = (256 * 2 ** 20) / 1e6;

const idleMs = 20_000;

/** `earlier` is the bundle of the release to compare with. */
export async function measureTargets(bundle: string, earlier?: string): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const measure of [crowdedNamespace, manyKeys, cliInPod, manyPaths]) {
    const measured = await measure(bundle, earlier);
    for (const row of measured) console.error(`  ${row.what}: ${row.measured}`);
    rows.push(...measured);
  }
  return rows;
}

function expectAnswer(cost: Cost, pattern: RegExp): Cost {
  if (cost.hasFailed || !pattern.test(cost.answer)) throw new Error(`wrong answer: ${cost.answer}`);
  return cost;
}

function describe(what: string, { cpuMs, vault, kubernetes, privateMb }: Cost): Row {
  const requests = `${vault} Vault and ${kubernetes} Kubernetes requests`;
  return { what, measured: `${milliseconds(cpuMs)} of CPU, ${requests}, ${privateMb.toFixed(0)} MB private` };
}

async function crowdedNamespace(bundle: string): Promise<readonly Row[]> {
  const five = [10, 11, 12, 13, 14].map((index) => `team-0/${appName(index)}`).join(',');
  const rotate = (apps: number): Promise<Cost> =>
    withSite(bundle, teams(apps, 1), async ({ slack }) =>
      expectAnswer(await slack(`secret rotate ${five} --confirm`), /Rotated \d+ values/),
    );
  // They run at the same time, so that other load affects them alike.
  const [few, many] = await Promise.all([rotate(33), rotate(333)]);
  return [
    describe('rotating five of 33 apps in a namespace', few),
    describe('rotating five of 333', many),
    judge('  CPU time, 333 apps against 33', many.cpuMs / few.cpuMs, 1.3),
  ];
}

function manyKeys(bundle: string): Promise<readonly Row[]> {
  return withSite(bundle, widePaths([2, 10, 60]), async ({ slack }) => {
    const leak = async (keys: number): Promise<Cost> =>
      expectAnswer(
        await slack(`secret leaked wide-${keys}/app --location vault-only --confirm`),
        /Replaced \d+ leaked/,
      );
    // The first change also logs in, and tests the admission policy.
    const [, few, many] = [await leak(2), await leak(10), await leak(60)];
    return [
      describe('a leak of 10 keys', few),
      describe('a leak of 60 keys', many),
      judge(
        '  requests, 60 keys against 10',
        (many.vault + many.kubernetes) / (few.vault + few.kubernetes),
        1.2,
      ),
    ];
  });
}

function cliInPod(bundle: string): Promise<readonly Row[]> {
  const apps = sampleSize(1_000, 100);
  return withSite(bundle, teams(apps, 10), async ({ bot, slack, cli }) => {
    for (const line of ['list --sort age', 'todo', `rotate team-0/${appName(0)} API_TOKEN`])
      await slack(`secret ${line}`);
    const status = expectAnswer(await cli(`secret status team-1/${appName(1)}`), /up to date|newest/);
    const list = expectAnswer(await cli('secret list'), /\d+ secrets/);
    const before = bot.cpuMs();
    await pause(idleMs);
    const idle = (bot.cpuMs() - before) / (idleMs / 1000);
    const most = Math.max(status.privateMb, list.privateMb);
    return [
      describe(`the CLI’s status beside a used bot, ${apps} apps`, status),
      describe('its list', list),
      {
        what: '  the bot afterwards',
        measured: `${milliseconds(idle)} of CPU a second, ${bot.residentMb()?.toFixed(0)} MB resident, ${memoryOf(bot.process.pid, 'RssAnon')?.toFixed(0)} MB private`,
      },
      judge('  private memory, as a share of 256 MiB', most / pinnedLimitMb, 1),
      judge('  as a share of the chart’s limit', most / chartLimitMb(), 0.7),
    ];
  });
}

async function manyPaths(bundle: string, earlier?: string): Promise<readonly Row[]> {
  const leak = (paths: number, of = bundle): Promise<Cost> =>
    withSite(of, plainApps(paths), async ({ slack }) =>
      expectAnswer(
        await slack('secret leaked bench --confirm'),
        new RegExp(`Replaced ${paths} leaked values`),
      ),
    );
  const [few, some, many] = [sampleSize(100, 10), sampleSize(300, 30), sampleSize(1_000, 100)];
  // These two run at the same time, so that other load affects them alike.
  const [ours, theirs] = await Promise.all([
    leak(some),
    earlier === undefined ? undefined : leak(some, earlier),
  ]);
  const [small, large] = [await leak(few), await leak(many)];
  return [
    describe(`a leak of ${some} paths`, ours),
    judge('  private memory, as a share of 256 MiB', ours.privateMb / pinnedLimitMb, 1),
    ...(theirs === undefined
      ? []
      : [
          describe('  with the other release', theirs),
          judge('  CPU time against that release', ours.cpuMs / theirs.cpuMs, 0.333),
        ]),
    describe(`a leak of ${few} paths`, small),
    {
      ...describe(`a leak of ${many} paths`, large),
      figures: { 'leak of 1,000 paths, s': large.cpuMs / 1000, 'leak of 1,000 paths, MB': large.privateMb },
    },
    judge(`  CPU time for each path, ${many} against ${few}`, large.cpuMs / many / (small.cpuMs / few), 1.2),
  ];
}
