import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { channels, people } from '../../playground/slack/seed.ts';
import type { Entry } from '../../playground/slack/shapes.ts';
import { namesOf, showEntry } from '../../playground/text-client.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import type { BotProcess } from '../support/start-bot.ts';
import { addApp, appSynced, type BotSite, startSite, valuesOf } from './bot-world.ts';
import { bot } from './servers/cluster.ts';
import type { RaftVault, Replica } from './servers/raft-vault.ts';
import { until } from './servers/until.ts';
import { policyInForce, vaultCall, writeBotFiles } from './support.ts';
import { useClusterWith } from './use-cluster-with.ts';

/*
 * Two bot pods watch a real three-node Raft cluster, and resync through the real External Secrets. Checks
 * which alerts the channel gets, and when.
 */

const apps = ['jellyfin', 'sonarr', 'gallery', 'homarr'];
/** Milliseconds within which a seal or crash must be reported, when polling every 1.5 seconds. */
const soon = 6_000;
const minute = 60_000;

// Use the default, so that External Secrets doesn't recheck a store on its own during the test.
const cluster = useClusterWith({ vault: 'raft', storeRequeue: '5m' }, async (made) => {
  const media = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'media' } };
  await made.adminApi.need('POST', '/api/v1/namespaces', media);
  await Promise.all(apps.map((app) => addApp(made, app, { 'api-key': `first-of-${app}` })));
});
let vault: RaftVault;
let bundle: Bundle;
let site: BotSite;
let bots: readonly BotProcess[] = [];

beforeAll(async () => {
  ({ vault } = cluster());
  bundle = await buildBundle();
  site = await startSite({
    cluster: cluster(),
    files: await writeBotFiles(cluster()),
    bundle,
    replicas: vault.replicas,
    configuration: {
      alerts: { channel: channels.media, mention: [people.admin], calmSeconds: 3, failingSeconds: 3600 },
      operations: { leaseSeconds: 3 },
    },
  });
  await policyInForce(await cluster().apiOf(bot));
  bots = await Promise.all([site.start(), site.start()]);
  await Promise.all(bots.map(({ ready }) => ready));
  await leading();
  const allSynced = async (): Promise<boolean> =>
    (await Promise.all(apps.map((app) => appSynced(cluster(), app)))).every(Boolean);
  await until(allSynced, { what: 'the first syncs' });
});
afterAll(async () => {
  await site?.close();
  await bundle?.remove();
});

/** The leading bot pod, which is the last one that logged its election. */
function leading(): Promise<BotProcess> {
  const since = ({ output }: BotProcess): number => {
    const line = output()
      .split('\n')
      .findLast((each) => each.includes('"msg":"leading"'));
    return line === undefined ? 0 : Date.parse(JSON.parse(line).time);
  };
  const leads = async (): Promise<BotProcess | undefined> =>
    bots
      .filter((each) => each.child.signalCode === null && since(each) > 0)
      .toSorted((a, b) => since(b) - since(a))[0];
  return until(leads, { what: 'a replica of the bot to lead' });
}

/** The last test may be a node's third short seal, which adds a warning. */
const told = (): readonly Entry[] =>
  site.slack
    .conversation(people.admin, channels.media)
    .filter(({ fromApp, text }) => fromApp && !text.includes('keeps restarting'));
const textOf = (entry: Entry): string => showEntry(entry, namesOf(site.slack));
const alerts = (): readonly string[] =>
  told()
    .filter(({ threadTs }) => threadTs === undefined)
    .map(textOf);

/** Waits until an incident's message contains all of this, and returns its full text. */
function saying(number: number, ...words: readonly string[]): Promise<string> {
  const says = async (): Promise<string> => {
    const text = alerts()[number - 1] ?? '';
    if (words.every((each) => text.includes(each))) return text;
    throw new Error(`it says: ${text}`);
  };
  return until(says, { what: `message ${number} to say ${words.join(' and ')}` });
}

const messageOf = (number: number): Entry | undefined =>
  told().filter(({ threadTs }) => threadTs === undefined)[number - 1];

/** The replies in an incident's thread, with the event's time if it was much earlier. */
function threadOf(number: number): readonly { readonly at: number; readonly words: string }[] {
  const ts = messageOf(number)?.ts;
  return told()
    .filter(({ threadTs }) => threadTs !== undefined && threadTs === ts)
    .map((entry) => {
      const words = textOf(entry);
      const [, at = ''] = /Detected (\d{4}-\S+Z)/.exec(words) ?? [];
      return { at: Date.parse(at), words };
    });
}

const inThread = (number: number, words: string): Promise<boolean> =>
  until(
    async () => {
      const thread = threadOf(number).map((entry) => entry.words);
      if (thread.some((each) => each.includes(words))) return true;
      throw new Error(`it says: ${thread.join(' | ')}`);
    },
    { what: `the thread of ${number} to say ${words}` },
  );

/** The message of the incident that the last action caused. */
async function expectSoon(number: number, done: number): Promise<void> {
  const { ts } = await until(async () => messageOf(number), { what: `message ${number}` });
  const [, since = ''] = /began (\S+Z)/.exec(alerts()[number - 1] ?? '') ?? [];
  // Slack's dates are whole seconds.
  expect(Date.parse(since)).toBeGreaterThan(done - 1_000);
  expect(Date.parse(since)).toBeLessThanOrEqual(done + soon);
  expect(Number(ts) * 1_000).toBeLessThanOrEqual(done + soon);
}

function others(replica: Replica): readonly Replica[] {
  return vault.replicas.filter(({ name }) => name !== replica.name);
}

describe('one Vault node', () => {
  test('sealed: posts a warning with the unseal progress until the node is healthy', async () => {
    const active = await vault.active();
    const [sealed, third] = others(active);
    if (sealed === undefined || third === undefined) throw new Error('there are not three');
    const done = Date.now();
    await vault.seal(sealed);
    await expectSoon(1, done);
    const text = await saying(1, `🟠 ${sealed.name} is sealed`, '0 of 3 unseal keys entered', 'Incident 1.');
    expect(text).toContain('Vault is still serving secrets, but can’t tolerate another node failure.');
    expect(text).toContain(`${active.name} is active.`);
    expect(text).toContain(`${third.name} is a standby.`);
    expect(text).toContain(`3 key holders must each run this command to unseal ${sealed.name}.`);
    expect(text).toContain(`bao operator unseal -address=${sealed.address}`);
    const before = threadOf(1);
    const [first = '', second = '', last = ''] = vault.shares;
    await vault.unseal(sealed, [first]);
    await saying(1, `${sealed.name} is sealed: 1 of 3 unseal keys entered`);
    await vault.unseal(sealed, [second]);
    await saying(1, `${sealed.name} is sealed: 2 of 3 unseal keys entered`);
    expect(threadOf(1)).toEqual(before);
    await vault.unseal(sealed, [last]);
    await inThread(1, `${sealed.name} was unsealed`);
    await inThread(1, 'All Vault nodes are up again');
    expect(await saying(1, 'Vault has recovered', 'Recovery took')).toContain(
      'Vault kept serving secrets, apart from a possible brief pause to elect a leader. Recovery took ',
    );
    expect(JSON.stringify(site.slack.history)).not.toContain(first);
  });

  test('killed while active: another node takes over, and the killed one returns sealed', async () => {
    const active = await vault.active();
    const done = Date.now();
    await vault.kill(active);
    await expectSoon(2, done);
    await saying(
      2,
      `${active.name} can’t be reached`,
      'Vault is still serving secrets, but can’t tolerate another node failure.',
    );
    expect((await vault.active()).name).not.toBe(active.name);
    await vault.start(active);
    await inThread(2, `${active.name} is reachable again, but sealed`);
    await vault.unseal(active);
    await inThread(2, `${active.name} was unsealed`);
    await inThread(2, 'All Vault nodes are up again');
    await saying(2, 'Vault has recovered', 'Recovery took');
    expect(alerts()).toHaveLength(2);
  });
});

describe('all Vault nodes', () => {
  test('restarted: raises an emergency that mentions the key holders until the nodes are unsealed', async () => {
    const [first, second, third] = vault.replicas;
    const done = Date.now();
    await Promise.all(vault.replicas.map((each) => vault.restart(each)));
    await expectSoon(3, done);
    // The upcoming deadlines are looked up after the alert is posted.
    const consequences =
      'Running apps keep their current secrets. ExternalSecrets will fail as they refresh. The next refresh is for media/';
    const text = await saying(3, '🔴 Vault is sealed and can’t serve secrets', consequences);
    expect(text).toContain('@ada Unsealing requires 3 keys');
    for (const { name } of vault.replicas)
      expect(text).toContain(`${name} is sealed: 0 of 3 unseal keys entered.`);
    await vault.unseal(first);
    await saying(
      3,
      'vault-0 is a standby.',
      'to unseal vault-1, then do the same for each of the other nodes.',
    );
    await vault.unseal(second);
    await inThread(3, 'Vault is serving secrets again');
    await vault.unseal(third);
    await inThread(3, 'vault-2 was unsealed');
    await inThread(3, 'All Vault nodes are up again');
    const last = await saying(3, 'Vault has recovered', 'Recovery took');
    expect(last).toContain('Vault was temporarily unavailable');
    expect(last).toMatch(/No ExternalSecrets needed a resync\.$/m);
    expect(alerts()).toHaveLength(3);
  });

  test('sealed while the leader dies and Slack is down for a minute: keeps one message and still resyncs', async () => {
    const asRoot = vaultCall(vault.address, vault.rootToken);
    for (const app of apps)
      await asRoot('POST', `kv/data/media/${app}`, {
        options: { cas: 1 },
        data: { 'api-key': `new-of-${app}` },
      });
    const done = Date.now();
    await sealAll();
    await expectSoon(4, done);
    await saying(4, 'Vault is sealed and can’t serve secrets', '@ada');
    const before = threadOf(4).length;

    const away = Date.now();
    site.slack.faults.down = true;
    site.slack.dropSockets();
    await failAll();
    const dead = await leading();
    await dead.kill();
    const next = await leading();
    expect(next).not.toBe(dead);
    for (const replica of vault.replicas) {
      await vault.unseal(replica);
      await until(async () => (await kept()).includes(`${replica.name} was unsealed`), {
        what: `the unseal of ${replica.name} to be seen`,
      });
    }
    await until(async () => healed(), { what: 'the healing to end' });
    for (const app of apps) expect((await valuesOf(cluster(), app)).inSecret).toBe(`new-of-${app}`);
    // An ExternalSecret that External Secrets has just retried needs no sync request.
    const marked = await marks();
    expect(marked.filter((mark) => !/^(?:seal-4-|while-sealed$)/.test(mark))).toEqual([]);
    expect(marked.some((mark) => mark.startsWith('seal-4-'))).toBe(true);
    await until(async () => Date.now() - away > minute, { what: 'a minute', deadlineMs: 2 * minute });
    expect(threadOf(4)).toHaveLength(before);

    const back = Date.now();
    site.slack.faults.down = false;
    const text = await saying(4, 'recovered', 'ExternalSecrets recovered ');
    const { length } = apps;
    expect(text).toMatch(
      new RegExp(`${length} of ${length} ExternalSecrets recovered within \\S+ s of Vault’s return\\.$`, 'm'),
    );
    await inThread(4, `${length} of ${length} ExternalSecrets recovered`);
    const late = threadOf(4).slice(before);
    const order = [
      'vault-0 was unsealed',
      'vault-1 was unsealed',
      'vault-2 was unsealed',
      `${length} of ${length}`,
    ];
    expect(
      late.map(({ words }) => order.findIndex((each) => words.includes(each))).filter((at) => at >= 0),
    ).toEqual([0, 1, 2, 3]);
    const times = late.map(({ at }) => at).filter((at) => !Number.isNaN(at));
    expect(times.length).toBeGreaterThan(0);
    for (const at of times) expect(at).toBeLessThan(back);
    expect(times).toEqual(times.toSorted((a, b) => a - b));
    await saying(4, 'Vault has recovered', 'Recovery took');
    expect(alerts()).toHaveLength(4);
  });

  async function sealAll(): Promise<void> {
    await vault.seal(await vault.active());
    const active = await vault.active();
    await vault.seal(active);
    for (const replica of vault.replicas) {
      const { body } = await vaultCall(replica.address)('GET', 'sys/seal-status');
      if (body.sealed === false) await vault.seal(replica);
    }
  }
});

const externalSecrets = '/apis/external-secrets.io/v1/namespaces/media/externalsecrets';
const store = '/apis/external-secrets.io/v1/clustersecretstores/vault';

async function isReady(path: string): Promise<string> {
  const { status } = await cluster().adminApi.need('GET', path);
  const conditions: readonly { type: string; status: string }[] = status?.conditions ?? [];
  return conditions.find(({ type }) => type === 'Ready')?.status ?? '';
}

/** External Secrets fails to read them all while Vault is sealed, then marks the store as not Ready. */
async function failAll(): Promise<void> {
  const { adminApi } = cluster();
  for (const path of [...apps.map((app) => `${externalSecrets}/${app}`), store]) {
    await adminApi.patch('merge', path, { metadata: { annotations: { 'force-sync': 'while-sealed' } } });
    await until(async () => (await isReady(path)) === 'False', { what: `${path} to fail` });
  }
}

/** Who last requested a sync of each ExternalSecret. */
async function marks(): Promise<readonly string[]> {
  return Promise.all(
    apps.map(async (app) => {
      const { metadata } = await cluster().adminApi.need('GET', `${externalSecrets}/${app}`);
      return metadata.annotations['force-sync'];
    }),
  );
}

/** The incident state that the bot stores for its next leader. */
async function kept(): Promise<string> {
  const path = `/apis/coordination.k8s.io/v1/namespaces/${bot.namespace}/leases/incident-seals`;
  const { metadata } = await cluster().adminApi.need('GET', path);
  return metadata.annotations['chatelaine.dev/record'];
}

async function healed(): Promise<boolean> {
  const { incidents } = JSON.parse(await kept());
  return incidents.at(-1)?.resync?.endedAt !== undefined;
}
