import { expect, test, vi } from 'vitest';
import { referenceRecord, updateReferences } from '../../../../../src/features/alerts/reference/incidents.ts';
import { observeReferences } from '../../../../../src/features/alerts/reference/observe.ts';
import { externalSecret, FakeCluster, workload } from '../../../../support/fake-cluster.ts';
import { container, pod } from '../../../../support/pods.ts';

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
    cluster,
    unready,
    pods,
    seen: undefined,
    state: referenceRecord.empty,
    at: 0,
    earlier: [],
    later: [],
  };
  async function after(...minutes: number[]) {
    for (const each of minutes) {
      world.at += each * 60_000;
      const own = { cluster, secretSync: cluster, workloads: cluster, vault: { versionKeys } };
      const sources = { ...own, mounts: [...world.earlier, own, ...world.later] };
      const alerted = world.state.incidents.map((each) => each.secret);
      world.seen = await observeReferences(sources, world.seen, {
        ...rules,
        at: world.at,
        call: {},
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

test('a stuck pod gets one alert, also under a new leader', async () => {
  const world = open();
  await world.after(0, 1);
  world.seen = undefined;
  expect(await world.after(0, 0.5)).toEqual([expect.not.objectContaining({ calmSince: expect.anything() })]);
  expect(await world.after(10, 10)).toMatchObject([{ number: 1, entries: [], reason: { keys: ['KEY'] } }]);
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

test('a failing ExternalSecret keeps its own alert', async () => {
  const { after, cluster } = open();
  cluster.add(
    externalSecret('home/shop', ['home/shop'], {
      reads: [],
      ready: { status: 'False', reason: '', message: '' },
    }),
  );
  expect(await after(0, 1, 10)).toEqual([]);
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
