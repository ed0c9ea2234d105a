import { expect, test, vi } from 'vitest';
import { ChatelaineError } from '../../../../../src/core/errors.ts';
import { referenceCard } from '../../../../../src/features/alerts/reference/cards.ts';
import { referenceRecord, updateReferences } from '../../../../../src/features/alerts/reference/incidents.ts';
import { observeReferences } from '../../../../../src/features/alerts/reference/observe.ts';
import { externalSecret, FakeCluster, workload } from '../../../../support/fake-cluster.ts';
import { FakeLeases } from '../../../../support/fake-leases.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { container, pod } from '../../../../support/pods.ts';
import { recordsIn } from '../../../../support/records.ts';

const rules = { graceMs: 60_000, stableMs: 300_000 };
const waiting = (secret: string, key?: string) => ({
  runningSince: undefined,
  startError: 'config-error',
  lacks: { secret, key },
});

function open(state: object = waiting('shop', 'KEY'), secret = 'shop') {
  const cluster = new FakeCluster();
  cluster.add(externalSecret('home/shop', ['home/shop#OLD']));
  const unready = [{ ...workload('home/shop'), requires: [{ secret, keys: ['KEY'] }] }];
  const pods = vi.fn(async () => [pod({ createdAt: 0, containers: [container(state)] })]);
  Object.assign(cluster, { pods, unreadyWorkloads: () => unready });
  const versionKeys = vi.fn(async () => [['OLD']]);
  const world = {
    versionKeys,
    cluster,
    unready,
    pods,
    seen: undefined,
    state: referenceRecord.empty,
    at: 0,
    reviewed: [],
    earlier: [],
    later: [],
    orphaned: [],
  };
  async function after(...minutes: number[]) {
    for (const each of minutes) {
      world.at += each * 60_000;
      const metadata = () => Promise.reject(fault('vault-denied'));
      const own = { cluster, secretSync: cluster, workloads: cluster, vault: { versionKeys, metadata } };
      const deployer = { reviewedSources: () => world.reviewed };
      const sources = {
        ...own,
        deployer,
        orphanedSecrets: () => world.orphaned,
        mounts: [...world.earlier, own, ...world.later],
      };
      const alerted = world.state.incidents.map((each) => each.secret);
      world.seen = await observeReferences(sources, world.seen, {
        ...rules,
        at: world.at,
        call: { signal: new AbortController().signal },
        alerted,
      });
      world.state = updateReferences(world.state, world.seen, rules);
    }
    return world.state.incidents;
  }
  return Object.assign(world, { after });
}

test('no pods are listed during the grace period', async () => {
  const { after, pods } = open();
  await after(0, 0.9);
  expect(pods).not.toHaveBeenCalled();
});

test.each([
  [false, ['Deployment home/wiki has lost the ExternalSecret for Secret home/wiki']],
  [true, []],
])(
  'a running app whose ExternalSecret is gone gets an alert, unless its Secret is kept (%s)',
  async (isKept, titles) => {
    const world = open({});
    world.cluster.run(workload('home/wiki'));
    world.orphaned = [{ namespace: 'home', name: 'wiki', reader: 'wiki', since: 0, isKept }];
    expect(await world.after(0.9)).toEqual([]);
    expect((await world.after(0.1)).map((each) => referenceCard(each).title)).toEqual(titles);
  },
);

test('a pod that only knows the first format refuses that alert’s record, and so can’t end it', async () => {
  const world = open({});
  const records = recordsIn(new FakeLeases());
  const readInFirstFormat = async () => {
    const call = { signal: new AbortController().signal };
    const stored = records.of(referenceRecord);
    const { lease } = await stored.save(await stored.get(call), world.state, call);
    return records.read({ ...referenceRecord, formats: undefined }, lease).rejected?.problem;
  };
  expect(await readInFirstFormat()).toBeUndefined();
  world.cluster.run(workload('home/wiki'));
  world.orphaned = [{ namespace: 'home', name: 'wiki', reader: 'wiki', since: 0, isKept: false }];
  await world.after(1);
  expect(await readInFirstFormat()).toBe('unreadable');
});

test('that alert ends when the ExternalSecret is back', async () => {
  const world = open({});
  world.cluster.run(workload('home/wiki'));
  world.orphaned = [{ namespace: 'home', name: 'wiki', reader: 'wiki', since: 0, isKept: false }];
  await world.after(1);
  world.cluster.add(externalSecret('home/wiki', ['home/wiki']));
  const [incident] = await world.after(1);
  expect(referenceCard(incident).title).toBe('Deployment home/wiki is no longer missing an ExternalSecret');
});

test('a stuck pod gets one alert, also under a new leader', async () => {
  const world = open();
  await world.after(0, 1);
  world.seen = undefined;
  expect(await world.after(0, 0.5)).toEqual([expect.not.objectContaining({ calmSince: expect.anything() })]);
  expect(await world.after(10, 10)).toMatchObject([{ number: 1, entries: [], reason: { keys: ['KEY'] } }]);
});

test.each([
  [[], true],
  [['flux-system'], false],
])('the alert about an app from %j only warns of an unknown origin', async (reviewed, isWarned) => {
  const world = Object.assign(open(), { reviewed });
  const [incident] = await world.after(0, 1);
  const { lines } = referenceCard({ ...incident, reason: { ...incident.reason, cause: 'not-in-vault' } });
  expect(JSON.stringify(lines).includes('this ExternalSecret matches Git')).toBe(isWarned);
});

test('the incident ends once the workload has stayed ready', async () => {
  const { after, unready } = open();
  await after(0, 1);
  unready.pop();
  expect(await after(1, 5)).toMatchObject([{ endedAt: expect.any(String) }]);
});

test('a pod that fails for another reason gets no alert', async () => {
  expect(await open({ runningSince: undefined, startError: 'image-pull' }).after(0, 1, 10)).toEqual([]);
});

test.each([
  ['False', '', 0],
  ['True', 'SecretDeleted', 0],
  ['True', 'SecretMissing', 0],
  ['True', 'SecretSynced', 1],
])('only a working ExternalSecret’s absent Secret gets this alert: %s %s', async (status, reason, alerts) => {
  const { after, cluster, versionKeys } = open(waiting('shop'));
  cluster.add(externalSecret('home/shop', ['home/shop'], { ready: { status, reason, message: '' } }));
  expect(await after(0, 1)).toEqual([]);
  versionKeys.mockClear();
  expect(await after(10)).toHaveLength(alerts);
  expect(versionKeys).toHaveBeenCalledTimes(alerts);
});

test.each([
  ['absent from the spec', true, 1],
  ['possibly in the Secret', false, 0],
])('a pod that waits for a volume, whose key is %s', async (_, isComplete, alerts) => {
  const { after, cluster } = open({
    runningSince: undefined,
    references: [{ secret: 'shop', readAt: 'always' }],
  });
  cluster.secretContents = () => ({ keys: [], readKeys: [], isComplete, ignoresValues: false });
  expect(await after(0, 1)).toHaveLength(alerts);
});

test.each([
  ['shop-secret', false, 'secret-misnamed', 1],
  ['shpp', false, 'secret-misnamed', 1],
  ['shpp', true, 'secret-awaited', 10],
  ['other', false, 'secret-awaited', 10],
])('a pod waits for the Secret %s, and a workload uses `shop`: %s', async (secret, isUsed, code, minutes) => {
  const { after, cluster } = open(waiting(secret), secret);
  if (isUsed) cluster.run(workload('home/worker'), 'shop');
  expect(await after(0, minutes - 0.1)).toEqual([]);
  expect(await after(1)).toMatchObject([{ secret: `home/${secret}`, reason: { code } }]);
});

test('one namespace can’t flood the channel', () => {
  const stuck = ['a/1', 'a/2', 'a/3', 'a/4', 'b/1'].map((secret) => ({ secret, workload: '', since: 0 }));
  const { incidents } = updateReferences(referenceRecord.empty, { at: 0, stuck }, rules);
  expect(incidents.map(({ secret }) => secret)).toEqual(['a/1', 'a/2', 'a/3', 'b/1']);
});

test('an alert stays open while the pod waits for a deleted ExternalSecret', async () => {
  const { after, cluster, pods } = open();
  await after(0, 1);
  cluster.external.clear();
  expect(await after(10, 10)).toEqual([expect.not.objectContaining({ calmSince: expect.anything() })]);
  pods.mockResolvedValue([pod()]);
  expect(await after(10)).toMatchObject([{ calmSince: expect.any(String) }]);
});

test('a pod that may be pulling its image gets no alert, despite a similar name', async () => {
  const references = [{ secret: 'shpp', readAt: 'always' }];
  expect(await open({ runningSince: undefined, references }, 'shpp').after(0, 1, 10)).toEqual([]);
});

test('a second writer that fails keeps its own alert', async () => {
  const { after, cluster } = open();
  const ready = { status: 'False', reason: '', message: '' };
  cluster.add(externalSecret('home/shop-extra', ['home/shop#KEY'], { targetSecret: 'shop', ready }));
  expect(await after(0, 1)).toEqual([]);
});

test.each([
  ['an earlier mount has the ExternalSecret too', 'shop', 'earlier', 'home/shop', 0],
  ['a later mount has the ExternalSecret too', 'shop', 'later', 'home/shop', 1],
  ['an earlier mount serves the namespace', 'other', 'earlier', 'home/mail', 0],
  ['an earlier mount serves another namespace', 'other', 'earlier', 'work/mail', 1],
  ['a later mount has a similar name', 'other', 'later', 'home/other-app', 0],
  ['an earlier mount has no similar name', 'shpp', 'earlier', 'home/mail', 1],
])('only one mount alerts if %s', async (_, secret, position, name, alerts) => {
  const world = open(waiting(secret), secret);
  const cluster = new FakeCluster();
  cluster.add(externalSecret(name, ['a/b#KEY']));
  world[position].push({ cluster, secretSync: cluster, workloads: cluster });
  expect(await world.after(0, 10)).toHaveLength(alerts);
});

test('workloads that stay unready don’t hide a later one', async () => {
  const { after, unready } = open();
  unready.unshift(...[1, 2, 3, 4, 5].map((each) => ({ ...workload(`other/app-${each}`), requires: [] })));
  expect(await after(0, 10, 10)).toHaveLength(1);
});

test('a similar ExternalSecret that fails doesn’t suppress the alert', async () => {
  const { after, cluster } = open(waiting('shpp'), 'shpp');
  const ready = { status: 'False', reason: '', message: '' };
  cluster.add(externalSecret('home/shop', ['home/shop'], { ready }));
  expect(await after(0, 10)).toHaveLength(1);
});

test('the unused Secret is suggested, although another app’s has a closer name', async () => {
  const { after, cluster } = open(waiting('lidarr-secret'), 'lidarr-secret');
  cluster.add(externalSecret('home/radarr-secret', ['home/radarr']));
  cluster.add(externalSecret('home/lidarr', ['home/lidarr']));
  cluster.run(workload('home/radarr'), 'radarr-secret');
  expect(await after(0, 1)).toMatchObject([{ reason: { similar: 'lidarr' } }]);
});

test('a key of a Secret that no ExternalSecret makes is named, without a similar Secret', async () => {
  const [incident] = await open(waiting('shpp', 'KEY'), 'shpp').after(0, 10);
  expect(referenceCard(incident)).toMatchObject({
    title: 'Deployment home/shop can’t start a pod without “KEY”',
    lines: [
      expect.stringContaining('“KEY”, which Secret shpp lacks. No ExternalSecret makes'),
      expect.anything(),
    ],
    actions: [],
  });
});

test('a Secret of another provider’s ExternalSecret gets no alert', async () => {
  const { after, cluster } = open(waiting('other'), 'other');
  cluster.otherOwners.push({ namespace: 'home', name: 'other', secret: 'other' });
  expect(await after(0, 10)).toEqual([]);
});

test('no pods are listed in a namespace without an ExternalSecret', async () => {
  const { after, cluster, pods } = open();
  cluster.external.clear();
  await after(0, 10);
  expect(pods).not.toHaveBeenCalled();
});

test('an alert stays open while a pod of an earlier template is stuck', async () => {
  const { after, unready } = open();
  await after(0, 1);
  Object.assign(unready[0], { revision: '2', requires: [{ secret: 'other', keys: [] }] });
  const stillOpen = [expect.not.objectContaining({ calmSince: expect.anything() })];
  expect(await after(0.5)).toEqual(stillOpen);
  expect(await after(10)).toEqual(stillOpen);
});

test.each([
  ['names its keys', ['home/shop#KEY'], {}, 1],
  ['extracts a path', ['home/shop'], {}, 0],
  ['skips missing values', ['home/shop#KEY'], { skipsMissing: true }, 0],
])('while Vault fails, an ExternalSecret that %s', async (_, reads, more, alerts) => {
  const { after, cluster, versionKeys } = open();
  cluster.add(externalSecret('home/shop', reads, more));
  versionKeys.mockRejectedValue(
    new ChatelaineError({ code: 'vault-sealed', activity: '', problem: '', state: '', next: '' }),
  );
  expect(await after(0, 1)).toHaveLength(alerts);
});

test.each([
  [true, []],
  [undefined, undefined],
])('if skipsMissing is %s, the keys of a missing path are %j', async (skipsMissing, keys) => {
  const { after, cluster, versionKeys } = open();
  cluster.add(externalSecret('home/shop', ['home/smtp#KEY'], { skipsMissing }));
  versionKeys.mockResolvedValue([]);
  const contents = vi.spyOn(cluster, 'secretContents');
  await after(0, 1);
  expect(contents.mock.calls[0][1]('home/smtp')).toEqual(keys);
});

test('an earlier release’s guess stays open while the pod waits, and then ends', async () => {
  const references = [{ secret: 'shpp', readAt: 'always' }];
  const world = open({ runningSince: undefined, references }, 'shpp');
  const reason = {
    code: 'secret-misnamed',
    secret: 'shpp',
    target: 'home/shop',
    similar: 'shop',
    isGuess: true,
  };
  const stuck = [{ secret: 'home/shpp', workload: 'Deployment home/shop', reason, since: 0 }];
  world.state = referenceRecord.schema.parse(updateReferences(world.state, { at: 0, stuck }, rules));
  const [incident] = await world.after(0, 10);
  expect(referenceCard(incident).title).toBe('Deployment home/shop may be waiting for Secret home/shpp');
  world.unready.pop();
  expect(await world.after(1, 5)).toMatchObject([{ endedAt: expect.any(String) }]);
});

test('a mount whose cache isn’t ready doesn’t hold up another’s alert', async () => {
  const world = open();
  const cluster = new FakeCluster();
  cluster.add(externalSecret('home/shop', ['home/shop#OLD']));
  world.earlier.push({
    cluster: { health: () => ({ ready: false }) },
    secretSync: cluster,
    workloads: cluster,
  });
  expect(await world.after(0, 1)).toHaveLength(1);
});
