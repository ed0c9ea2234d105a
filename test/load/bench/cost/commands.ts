/** Measures each command through Slack, the CLI and MCP, in clusters of three sizes. */

import { judge, type Row } from '../report.ts';
import { isQuick } from '../sample-size.ts';
import { unevenApp, unevenApps } from './shapes.ts';
import { type Cost, type Site, withSite } from './site.ts';

interface Measured {
  /** `APP` and `CROWDED` stand for an app in a small and in the large namespace, and `NAMESPACE` for a small one. */
  readonly line: string;
  /** The arguments of the tool, if an agent can run it. */
  readonly args?: object;
  /** Set if it concerns one secret, and so mustn't grow with the cluster. */
  readonly isLocal?: true;
}

const target = 'APP';

const measured: readonly Measured[] = [
  { line: 'secret list --sort age', args: { sort: 'age' } },
  { line: 'secret todo', args: {} },
  { line: 'secret activity', args: {} },
  { line: 'secret status APP', args: { target }, isLocal: true },
  { line: 'secret status CROWDED', args: { target: 'CROWDED' }, isLocal: true },
  { line: 'secret uses APP', args: { target }, isLocal: true },
  { line: 'secret history APP', args: { target }, isLocal: true },
  { line: 'secret rotate APP API_TOKEN', args: { target, properties: ['API_TOKEN'] }, isLocal: true },
  {
    line: 'secret rotate CROWDED API_TOKEN',
    args: { target: 'CROWDED', properties: ['API_TOKEN'] },
    isLocal: true,
  },
  { line: 'secret undo APP --dry-run', args: { target, dryRun: true }, isLocal: true },
  { line: 'secret set APP API_TOKEN --dry-run', isLocal: true },
  { line: 'secret sync APP --restart', args: { target, restart: true }, isLocal: true },
  { line: 'secret leaked APP --confirm', isLocal: true },
  { line: 'secret leaked NAMESPACE --dry-run', args: { scopes: ['NAMESPACE'], dryRun: true } },
  { line: 'secret rotate NAMESPACE/* --confirm' },
  { line: 'secret policy APP --every 90d', args: { target, every: '90d' }, isLocal: true },
  { line: 'secret classify NAMESPACE', args: { target: 'NAMESPACE' } },
  { line: 'secret new media/fresh token --dry-run', isLocal: true },
  { line: 'secret remove media/sonarr --dry-run', isLocal: true },
  { line: 'secret freeze NAMESPACE --reason test --dry-run' },
  { line: 'vault status', args: {} },
  { line: 'vault doctor', args: {} },
];

/** The number of runs. The cheapest counts, so the caches are warm and the code is compiled. */
const routes = { Slack: 3, MCP: 3, CLI: 1 } as const;

type Route = keyof typeof routes;

/** Each run gets its own namespace, because a change would affect the next. */
function fill(text: string, run: number): string {
  const app = unevenApp(10 * run);
  return text
    .replace('APP', app)
    .replace('CROWDED', unevenApp(10 * run + 4))
    .replace('NAMESPACE', app.split('/')[0] ?? '');
}

function runOnce(site: Site, route: Route, { line, args }: Measured, run: number): Promise<Cost> | undefined {
  const own = Object.keys(routes).indexOf(route) * 3 + run;
  if (route !== 'MCP') return site[route === 'CLI' ? 'cli' : 'slack'](fill(line, own));
  return args && site.mcp(line.split(' ', 2).join('_'), JSON.parse(fill(JSON.stringify(args), own)));
}

/** Returns a run that failed, if there is one. */
async function cheapestRun(site: Site, route: Route, command: Measured): Promise<Cost | undefined> {
  const costs: Cost[] = [];
  for (let run = 0; run < routes[route]; run += 1) {
    const cost = await runOnce(site, route, command, run);
    if (cost?.hasFailed) console.error(`  ${route}: ${command.line} failed: ${cost.answer.slice(0, 300)}`);
    if (cost === undefined || cost.hasFailed) return cost;
    costs.push(cost);
  }
  const [cheapest] = costs.toSorted((a, b) => a.cpuMs - b.cpuMs);
  return cheapest && { ...cheapest, privateMb: Math.max(...costs.map(({ privateMb }) => privateMb)) };
}

async function measureAll(site: Site, apps: number): Promise<ReadonlyMap<string, Cost>> {
  const costs = new Map<string, Cost>();
  for (const route of Object.keys(routes) as Route[]) {
    for (const each of measured) {
      const cost = await cheapestRun(site, route, each);
      if (cost === undefined) continue;
      costs.set(`${route}: ${each.line}`, cost);
      console.error(`  ${apps} apps, ${route}: ${each.line}: ${cell(cost)}${cost.privateMb.toFixed(0)} MB`);
    }
  }
  return costs;
}

function cell(cost: Cost | undefined): string {
  const text =
    cost?.hasFailed === false ? `${cost.cpuMs.toFixed(0)} / ${cost.vault} / ${cost.kubernetes}` : 'failed';
  return text.padEnd(22);
}

/** `BENCH_APPS=100,1000` chooses the sizes. */
export async function measureCommands(bundle: string): Promise<readonly Row[]> {
  const sizes = (process.env['BENCH_APPS'] ?? (isQuick() ? '100' : '100,1000,10000')).split(',').map(Number);
  // They run at the same time, so that other load affects them alike.
  const columns = await Promise.all(
    sizes.map((apps) => withSite(bundle, unevenApps(apps), (site) => measureAll(site, apps))),
  );
  const rows = [...(columns[0]?.keys() ?? [])].map((name): Row => {
    const costs = columns.map((each) => each.get(name));
    const cells = costs.map(cell).join('');
    if (costs.some((each) => each?.hasFailed)) process.exitCode = 1;
    const isLocal = measured.some((each) => each.isLocal && name.endsWith(`: ${each.line}`));
    if (!isLocal || name.startsWith('CLI') || costs.length < 2) return { what: name, measured: cells };
    const growth = costs
      .slice(1)
      .map((each, at) => (each?.cpuMs ?? Number.NaN) / (costs[at]?.cpuMs ?? Number.NaN));
    const row = judge(name, Math.max(...growth), 1.5);
    return { ...row, measured: `${cells}${row.measured}×` };
  });
  const heading = sizes.map((apps) => `${apps} apps`.padEnd(22)).join('');
  return [
    { what: 'CPU ms / Vault requests / Kubernetes requests', measured: heading },
    ...rows,
    ...Object.keys(routes).map((route) => ({
      what: `${route}: highest private memory, with the bot’s`,
      measured: columns.map((each) => `${highestMb(each, route).toFixed(0)} MB`.padEnd(22)).join(''),
    })),
  ];
}

function highestMb(costs: ReadonlyMap<string, Cost>, route: string): number {
  return Math.max(...[...costs].map(([name, { privateMb }]) => (name.startsWith(route) ? privateMb : 0)));
}
