/**
 * Kills the bot right after each side effect of a proposal, or drops the response. Another bot resumes the work, and the
 * result must equal that of a run without faults.
 */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Received } from '../../playground/http-stand-in.ts';
import { channels, people } from '../../playground/slack/seed.ts';
import type { Entry } from '../../playground/slack/shapes.ts';
import { namesOf, showEntry } from '../../playground/text-client.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import { isFullRun } from '../support/sample.ts';
import type { BotProcess } from '../support/start-bot.ts';
import { addLeaseNamespace, type BotSite, expireLeases } from './bot-world.ts';
import { numberIn } from './follow-cards.ts';
import {
  appFiles,
  appsFolder,
  type GitHostCluster,
  type HostedRepository,
  readsByName,
  startGitopsSite,
} from './gitops-world.ts';
import { Pool } from './pool.ts';
import {
  type Case,
  calm,
  cases,
  keyOf,
  type Phase,
  type Scenario,
  type ScenarioName,
  scenarios,
  type Trap,
} from './proposal-crash-cases.ts';
import {
  adding,
  approving,
  closing,
  landing,
  proposing,
  receiving,
  retiring,
  unnamed,
} from './proposal-effects.ts';
import { bot, type ClusterWith, startCluster } from './servers/cluster.ts';
import { isReady } from './servers/flux-folder.ts';
import { until } from './servers/until.ts';
import { policyInForce, vaultCall, writeBotFiles } from './support.ts';

/** A repository, and the deployer that applies it. */
export interface Deployed {
  readonly homelab: HostedRepository;
  /** Makes the deployer apply one app's directory. Returns a function that undoes this. */
  readonly deploy: (app: string) => Promise<() => Promise<unknown>>;
}

interface Stage extends Deployed {
  readonly cluster: GitHostCluster;
}

interface CrashSetup<Servers extends { readonly gitea: true }> {
  /** The reason to skip the tests, or false. */
  readonly missing: string | false;
  readonly servers: Servers;
  /** Creates the repository. The namespace `media` already exists. */
  readonly seed: (cluster: ClusterWith<Servers>) => Promise<Deployed>;
  /** Selects the cases to run. Default: all. */
  readonly selects?: (each: Case) => boolean;
}

/**
 * One bot at a time, with its own Slack and Leases. The bot that finishes an operation is the next to be
 * killed.
 */
interface Lane extends Stage {
  readonly site: BotSite;
  bot: BotProcess;
  /** The faults that remain in this phase. */
  traps: Trap[];
  /** The traffic since the request. */
  passed: Received[];
}

/** Registers the crash tests for one deployer. Only a full run has them, because test/scenarios/crash covers mocks. */
export function testProposalCrashes<const Servers extends { readonly gitea: true }>(
  setup: CrashSetup<Servers>,
): void {
  const { servers, seed, selects = () => true } = setup;
  const missing = isFullRun ? setup.missing : 'only the full run has these tests';
  const selected = cases.filter(selects);
  const baselines = calm.filter(({ scenario }) => selected.some((each) => each.scenario === scenario));
  const namespaces = selected.slice(0, 3).map((_, index) => `chatelaine-${index}`);
  const lanes: Lane[] = [];
  const free = new Pool<Lane>();
  /** The result and the requests of each proposal in a run without faults. */
  const undisturbed = new Map<ScenarioName, Played>();
  let cluster: ClusterWith<Servers>;
  let bundle: Bundle;

  beforeAll(async () => {
    if (missing !== false) return;
    const building = buildBundle();
    cluster = await startCluster(servers);
    bundle = await building;
    await cluster.adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: 'media' } });
    await Promise.all(namespaces.map((name) => addLeaseNamespace(cluster, name)));
    const stage: Stage = { ...(await seed(cluster)), cluster };
    // Otherwise several bots would create the label at the same time.
    const label = { name: 'chatelaine', color: '#6f42c1' };
    await stage.cluster.gitea.admin.need('POST', `repos/${stage.homelab.repository.path}/labels`, label);
    await policyInForce(await cluster.apiOf(bot));
    await Promise.all(namespaces.map(async (name) => lanes.push(await openLane(stage, bundle, name))));
    for (const lane of lanes) free.add(lane);
    await Promise.all(
      baselines.map((each) =>
        free.use(async (lane) => void undisturbed.set(each.scenario, await play(lane, each))),
      ),
    );
  });
  beforeEach(({ skip }) => skip(missing !== false, String(missing)));
  afterAll(async () => {
    await Promise.all(lanes.map(({ site }) => site.close()));
    await bundle?.remove();
    await cluster?.stop();
  });

  test.each(baselines)('every side effect of the proposal $scenario has a test case', ({ scenario }) => {
    const known = [receiving, proposing, approving, landing, adding, retiring, closing].flat();
    expect(unnamed(undisturbed.get(scenario)?.passed ?? [], known)).toEqual([]);
  });

  test.each(baselines.filter(({ scenario }) => scenarios[scenario].end === 'merge'))(
    'the proposal $scenario succeeds without faults',
    ({ scenario }) => {
      expect(undisturbed.get(scenario)?.end).toHaveProperty(['cards', 0], expect.stringContaining('✅'));
    },
  );

  describe.each(baselines)('a bot that fails during the proposal $scenario', ({ scenario }) => {
    test.concurrent.each(selected.filter((each) => each.scenario === scenario))('$name', async (each) => {
      const calmly = undisturbed.get(scenario);
      const { end, versions } = await free.use((lane) => play(lane, each));
      const isDoubtful = leavesDoubt(each);
      // The first version of a path is written once, and its author is not known for certain.
      const isFirst = isDoubtful && scenario === 'live';
      expect(isFirst ? withoutDoubt(end) : end).toEqual(calmly?.end);
      const more = versions - (calmly?.versions ?? 0);
      expect(more).toBe(isDoubtful && !isFirst ? 1 : 0);
    });
  });
}

/** Adds and deploys an app. Returns a function that removes it, because Gitea is slow for large directories. */
async function openApp(
  { cluster, homelab, deploy }: Stage,
  app: string,
  isThere: boolean,
): Promise<() => Promise<unknown>> {
  const { adminApi, vault } = cluster;
  if (isThere) {
    const body = { options: { cas: 0 }, data: { [keyOf(app)]: 'of-before' } };
    await vaultCall(vault.address, vault.rootToken)('POST', `kv/data/media/${app}`, body);
  }
  await homelab.change(
    `Add ${app}`,
    appFiles(app, isThere ? { 'externalsecret.yaml': readsByName(app, [keyOf(app)]) } : {}),
  );
  const undeploy = await deploy(app);
  const secret = `/apis/external-secrets.io/v1/namespaces/media/externalsecrets/${app}`;
  const isReadyThere = async (): Promise<boolean> => isReady((await adminApi.call('GET', secret)).body);
  if (isThere) await until(isReadyThere, { what: `${app} to be there`, deadlineMs: 60_000 });
  return async () => {
    await undeploy();
    await homelab.change(`Remove ${app}`, { [`${appsFolder}/${app}`]: null });
  };
}

async function openLane(stage: Stage, bundle: Bundle, namespace: string): Promise<Lane> {
  const { cluster, homelab } = stage;
  const lane: { current?: Lane } = {};
  const site = await startGitopsSite({
    cluster,
    homelab,
    files: await writeBotFiles(cluster),
    bundle,
    namespace,
    configuration: { operations: { leaseSeconds: 5 } },
    async gate(moment, received) {
      const { current } = lane;
      if (current === undefined || moment === 'received') return;
      current.passed.push(received);
      const trap = current.traps.find(({ effect }) => effect.is(received));
      if (trap === undefined) return;
      current.traps.splice(current.traps.indexOf(trap), 1);
      if (trap.injectedFault === 'lose') throw new Error('the answer is lost');
      await current.bot.kill();
      await expireLeases(cluster, namespace);
      current.bot = await site.start();
    },
  });
  lane.current = { ...stage, site, bot: await site.start(), traps: [], passed: [] };
  await lane.current.bot.ready;
  await until(async () => site.slack.connections >= 2, { what: 'the bot to connect' });
  return lane.current;
}

function withoutDoubt(end: object): object {
  const text = JSON.stringify(end);
  expect(text).toContain('someone else may have written it');
  return JSON.parse(
    text
      .replaceAll('▲', '✓')
      .replaceAll('🟠', '✅')
      .replace(
        /✓ (\S+) is at the newest, but someone else may have written it/,
        '✓ wrote the newest of $1 to Vault',
      )
      .replace(/\\n *Vault’s response was lost.*?(?=\\n)/, ''),
  ) as object;
}

/** Whether the bot died before handling Vault's response, or lost the response. */
function leavesDoubt({ traps }: Case): boolean {
  return traps.some(({ effect }) => effect.name === 'the value is written');
}

interface Played {
  readonly passed: readonly Received[];
  readonly end: object;
  readonly versions: number;
}

async function play(lane: Lane, each: Case): Promise<Played> {
  const scenario: Scenario = scenarios[each.scenario];
  const end = await openApp(lane, each.app, scenario.isThere === true);
  try {
    return await tell(lane, each);
  } finally {
    await end();
  }
}

async function tell(lane: Lane, each: Case): Promise<Played> {
  const { site, cluster, homelab } = lane;
  const { slack } = site;
  const { line, end } = scenarios[each.scenario];
  const { app, isAway = false } = each;
  const shown = (): readonly Entry[] =>
    slack.conversation(people.requester, channels.platform).filter(({ fromApp }) => fromApp);
  const before = new Set(shown().map(({ ts }) => ts));
  const cards = (): readonly Entry[] => shown().filter(({ ts }) => !before.has(ts));
  const reach = (what: string, holds: () => unknown): Promise<unknown> =>
    until(async () => holds(), { what, deadlineMs: 150_000 }).catch((error: Error) => {
      const said = cards().map(({ text }) => text);
      const log = lane.bot
        .output()
        .split('\n')
        .filter((text) => !text.includes('"level":10'));
      const lines = log.join('\n').slice(-4_000);
      throw new Error(
        `${app}, ${each.name}: ${error.message}; the bot said ${JSON.stringify(said)}\n${lines}`,
      );
    });
  const card = async (title: RegExp): Promise<string> => {
    const find = () => cards().find(({ text }) => title.test(text));
    await reach(`the card to say ${title}`, find);
    const found = find();
    return found === undefined ? '' : showEntry(found, namesOf(slack));
  };
  const arm = (now: Phase): void => {
    lane.traps = each.traps.filter(({ phase }) => phase === now);
  };
  const sprung = async (): Promise<void> => {
    const open = (): Trap | undefined => lane.traps.find(({ effect }) => effect.optional !== true);
    await reach(`${open()?.effect.name}`, () => open() === undefined);
  };

  // The bot may have just restarted.
  await lane.bot.ready;
  await until(async () => slack.connections >= 2, { what: 'the bot to connect', deadlineMs: 60_000 });
  lane.passed = [];
  arm('until it waits');
  await slack.say({ user: people.requester, channel: channels.platform, text: line(app) });
  const number = numberIn(await card(/waiting for approval/));
  await sprung();
  arm('while it is reviewed');
  if (end === 'merge') {
    await homelab.reviewer.review(number, 'approve');
    await card(/approved by reviewer/);
    await sprung();
  }
  if (isAway) await lane.bot.kill();
  arm('after its end');
  if (end === 'close') await homelab.closePull(number);
  else {
    const merge = (): Promise<boolean> => homelab.reviewer.merge(number, 'squash').then(() => true);
    await until(merge, { what: `pull request ${number} to be merged`, deadlineMs: 60_000 });
  }
  if (isAway) {
    await expireLeases(cluster, site.namespace);
    lane.bot = await site.start();
  }
  await card(/^(?:✅|🟠|🔴)|was not added/);
  await sprung();
  let left: readonly string[] = [];
  const isQuiet = async (): Promise<boolean> => {
    left = await leftIn(cluster, site.namespace);
    return left.length === 0;
  };
  await until(isQuiet, { what: 'all Leases to be let go' }).catch((error: Error) => {
    throw new Error(`${each.name}: ${error.message}: ${left.join('\n')}`);
  });
  const ended = cards()
    .filter((entry) => !entry.text.startsWith('🔄'))
    .map((entry) => showEntry(entry, namesOf(slack)));
  return { passed: [...lane.passed], ...(await endOf(lane, app, number, ended)) };
}

/** The Leases that indicate work in progress or waiting. */
async function leftIn(cluster: GitHostCluster, namespace: string): Promise<readonly string[]> {
  const path = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`;
  const { items } = await cluster.adminApi.need('GET', path);
  type Lease = {
    readonly metadata: { readonly name: string; readonly annotations?: Record<string, string> };
  };
  return items.flatMap(({ metadata: { name, annotations = {} } }: Lease) => {
    if (/^(?:lock|proposal)-/.test(name)) return [name];
    const journal = name.startsWith('op-') ? annotations['chatelaine.dev/record'] : undefined;
    return journal === undefined || journal.includes('"phase":"closed"') ? [] : [`${name} ${journal}`];
  });
}

/** The final state of all servers, without the parts that differ between runs. */
async function endOf(
  stage: Stage,
  app: string,
  number: number,
  cards: readonly string[],
): Promise<Pick<Played, 'end' | 'versions'>> {
  const { cluster, homelab } = stage;
  const { adminApi, gitea } = cluster;
  const asRoot = vaultCall(cluster.vault.address, cluster.vault.rootToken);
  const at = `repos/${homelab.repository.path}`;
  const { head, state, merged, labels, title, body } = await gitea.admin.need('GET', `${at}/pulls/${number}`);
  const branch: string = head.label;
  const request = branch.slice(branch.lastIndexOf('-') + 1);
  const pulls = await pullsOf(stage, branch);
  const metadata = (await asRoot('GET', `kv/metadata/media/${app}`)).body.data;
  const versions: number = metadata?.current_version ?? 0;
  const data = (await asRoot('GET', `kv/data/media/${app}`)).body?.data?.data;
  const secret = (await adminApi.call('GET', `/api/v1/namespaces/media/secrets/${app}-secret`)).body.data;
  const keys = Object.keys(data ?? {});
  const values = keys.map((key) => Buffer.from(secret?.[key] ?? '', 'base64').toString() === data[key]);
  const calmly = (text: string): string =>
    text
      .replaceAll(app, 'APP')
      .replaceAll(`#${number}`, '#N')
      .replaceAll(`/pulls/${number}`, '/pulls/N')
      .replaceAll(request, 'REQUEST')
      .replaceAll(new RegExp(`v${versions}(?!\\d)`, 'g'), 'the newest')
      .replaceAll(/(merged(?: by [a-z]+)? as|applied) [0-9a-f]{7}/g, '$1 COMMIT')
      .replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'THEN')
      // A reply repeats the message's first line, which may mention a lost response.
      .replaceAll(/^( +@robin): .*$/gm, '$1')
      .replaceAll(/(?: {2,}|Took )\d+(?:\.\d)? (?:ms|s)\.?$/gm, '');
  const end = {
    cards: cards.map(calmly),
    pulls: pulls.length,
    pull: { state, merged, labels: labels.map(({ name }: { name: string }) => name) },
    texts: [title, body].map(calmly),
    // A proposal may be closed before the leader first polls it.
    status: merged && (await gitea.admin.need('GET', `${at}/commits/${head.sha}/status`)).state,
    hasBranch: (await gitea.admin.call('GET', `${at}/branches/${encodeURIComponent(branch)}`)).status,
    keys: keys.map(calmly),
    values,
    isDeleted: (metadata?.versions[String(versions)].deletion_time ?? '') !== '',
    proven: calmly(metadata?.custom_metadata?.['chatelaine-proven'] ?? ''),
  };
  return { end, versions };
}

async function pullsOf({ cluster, homelab }: Stage, branch: string): Promise<readonly unknown[]> {
  const found: unknown[] = [];
  for (let page = 1; ; page += 1) {
    const path = `repos/${homelab.repository.path}/pulls?state=all&limit=50&page=${page}`;
    const pulls: readonly { head: { label: string } }[] = await cluster.gitea.admin.need('GET', path);
    found.push(...pulls.filter(({ head }) => head.label === branch));
    if (pulls.length < 50) return found;
  }
}
