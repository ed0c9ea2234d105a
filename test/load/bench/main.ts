/**
 * `npm run bench -- [NAME…]`: runs the named benchmarks. The default is all those on mock servers, and `--real` selects
 * all those on real servers and real pods. A missed target is marked but doesn't fail the run, because it also depends on what else
 * the machine is doing.
 */

import { parseArgs } from 'node:util';
import { buildBundle } from './build-bundle.ts';
import { measureCommands } from './cost/commands.ts';
import { measureTargets } from './cost/targets.ts';
import { describeLoad, describeMachine } from './describe-machine.ts';
import { measureAcknowledgement } from './measure-acknowledgement.ts';
import { measureAgainst } from './measure-against.ts';
import { measureAlertmanager } from './measure-alertmanager.ts';
import { measureFullCache } from './measure-cache.ts';
import { measureCli } from './measure-cli.ts';
import { measureClusters } from './measure-clusters.ts';
import { measureConventions } from './measure-conventions.ts';
import { measureDiscovery } from './measure-discovery.ts';
import { measureFirstUse } from './measure-first-use.ts';
import { measureIdle } from './measure-idle.ts';
import { measureInventory } from './measure-inventory.ts';
import { measureLargeList } from './measure-large-list.ts';
import { measureManyKeys } from './measure-many-keys.ts';
import { measureParsers } from './measure-parsers.ts';
import { measurePods } from './measure-pods.ts';
import { measureReadOnly } from './measure-read-only.ts';
import { measureRotation } from './measure-rotation.ts';
import { measureSlowDisk } from './measure-slow-disk.ts';
import { measureSopsFiles } from './measure-sops-files.ts';
import { measureStart } from './measure-start.ts';
import { compareWithPublished, readPublishedPage } from './published.ts';
import { measureDetection } from './real/detect.ts';
import { measureHealing } from './real/heal.ts';
import { measureDatabases } from './real/measure-databases.ts';
import { measureGrowth } from './real/measure-growth.ts';
import { measureLive } from './real/measure-live.ts';
import { measureMany } from './real/measure-many.ts';
import { measureNormalLife } from './real/measure-normal-life.ts';
import { measureOutages } from './real/measure-outages.ts';
import { withRealServers } from './real/with-real-servers.ts';
import { formatReport, type Row } from './report.ts';
import { isQuick } from './sample-size.ts';

/** The median time that the real External Secrets takes for a forced sync on a quiet machine. */
const realReconcileMs = 85;

let built: string | undefined;

function bundle(): string {
  built ??= buildBundle();
  return built;
}

/** `earlier` is the bundle of another release. */
async function measureCost(earlier?: string): Promise<readonly Row[]> {
  return [...(await measureTargets(bundle(), earlier)), ...(await measureCommands(bundle()))];
}

const benchmarks: Readonly<Record<string, () => Promise<readonly Row[]>>> = {
  acknowledgement: () => measureAcknowledgement(bundle()),
  rotation: () =>
    measureRotation({
      name: 'realistic sync',
      reconcileMs: realReconcileMs,
      rolloutMs: 1,
      rounds: 40,
      target: 1.15,
      figure: 'rotation on mocks, ratio',
    }),
  'instant-rotation': () =>
    measureRotation({ name: 'instant sync', reconcileMs: 1, rolloutMs: 1, rounds: 40 }),
  'slow-disk': () => measureSlowDisk(bundle()),
  conventions: measureConventions,
  'first-use': measureFirstUse,
  discovery: measureDiscovery,
  parsers: async () => measureParsers(),
  cache: () => measureFullCache(bundle()),
  inventory: () => measureInventory(bundle()),
  'large-list': () => measureLargeList(bundle()),
  'sops-files': () => measureSopsFiles(bundle()),
  clusters: () => measureClusters(bundle()),
  idle: () => measureIdle(bundle()),
  cost: () => measureCost(),
  'many-keys': () => measureManyKeys(bundle()),
  cli: () => measureCli(bundle()),
  'read-only': () => measureReadOnly(bundle()),
  start: () => measureStart(bundle()),
  'real-rotation': () => withRealServers(measureLive),
  'real-concurrent': () => withRealServers(measureMany),
  'real-sync': () => withRealServers(measureGrowth),
  'real-database': measureDatabases,
  'real-alerts': measureDetection,
  'real-alertmanager': () => measureAlertmanager(bundle()),
  'real-outages': measureOutages,
  'real-normal-life': measureNormalLife,
  'real-resync': measureHealing,
  pods: () => measurePods('rotation'),
  'pods-rollback': () => measurePods('rollback'),
  'pods-first-values': () => measurePods('first-values'),
  'pods-logins': () => measurePods('logins'),
  'pods-replace': () => measurePods('replace'),
  'pods-issuer': () => measurePods('issuer'),
};

/** A benchmark that fails makes the run fail, but the others still run and report their results. */
async function runBenchmark(name: string): Promise<readonly Row[]> {
  try {
    return (await benchmarks[name]?.()) ?? [];
  } catch (error) {
    console.error(error);
    process.exitCode = 1;
    return [{ what: name, measured: 'failed: see the error above' }];
  }
}

async function measure(): Promise<readonly Row[]> {
  const options = { real: { type: 'boolean', default: false }, against: { type: 'string' } } as const;
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  if (values.against !== undefined && positionals.join() === 'cost')
    return measureCost(buildBundle(values.against));
  if (values.against !== undefined) return measureAgainst(values.against, positionals);
  const all = Object.keys(benchmarks);
  const unknown = positionals.find((name) => !all.includes(name));
  if (unknown !== undefined) {
    console.error(`There is no benchmark named ${unknown}. Choose from: ${all.join(', ')}`);
    process.exit(2);
  }
  const isReal = (name: string): boolean => name.startsWith('pods') || name.startsWith('real-');
  const names = positionals.length > 0 ? positionals : all.filter((name) => isReal(name) === values.real);
  const rows: Row[] = [];
  for (const name of names) {
    console.error(`Running ${name}`);
    const measured = await runBenchmark(name);
    // A full run takes many minutes, so results are also printed as they arrive.
    if (names.length > 1) for (const row of measured) console.error(`  ${row.what}: ${row.measured}`);
    rows.push(...measured);
  }
  // A quick run has smaller sizes than the published ones.
  return isQuick() ? rows : [...rows, ...compareWithPublished(rows, readPublishedPage())];
}

console.log(describeMachine());
const began = performance.now();
const rows = await measure();
console.log(`\n${formatReport(rows)}`);
console.log(`${((performance.now() - began) / 1000).toFixed(0)} s, ${describeLoad()} at the end`);
process.exit();
