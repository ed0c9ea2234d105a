import { describe, expect, test, vi } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { messageCard } from '../../../../src/features/first-values/messages/cards.ts';
import { offerMessageRecord } from '../../../../src/features/first-values/messages/record.ts';
import { OfferWatch } from '../../../../src/features/first-values/messages/watch.ts';
import { markPublished } from '../../../../src/workflows/health/incident.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { admin, canary, clock } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { recordsIn } from '../../../support/records.ts';
import { app, call, openNewApp, waitingSecret } from './new-app.ts';

function openWatch({ waitMs = 3_000, reads = ['#SESSION_SECRET'], requests = [] } = {}) {
  const world = openNewApp(reads);
  const { cluster, leases, view } = world.harness;
  const data = { isLost: false, isIntact: true, verify: async () => data.isIntact };
  let laterMs = 0;
  const watch = new OfferWatch({
    ports: view,
    gitops: { proposals: { list: async () => requests } },
    records: recordsIn(leases),
    clock: { ...clock, now: () => Date.now() + laterMs, monotonic: () => laterMs },
    waitMs,
    role: () => 'leader',
    data: () => data,
  });
  watch.store.isLeader = () => true;
  const cards = () => watch.store.state.incidents.map((each) => messageCard(each, [admin]));
  async function check(afterMs = 0) {
    laterMs += afterMs;
    const failing = cluster.externalSecrets().filter(({ ready }) => ready.message === 'no data');
    return [
      ...(await watch.cover(
        failing.map((each) => ({ ...each, lacksValue: true })),
        call,
      )),
    ];
  }
  const addApps = (...names) =>
    cluster.add(...names.map((name) => waitingSecret(name, [`${name}#SESSION_SECRET`])));
  return { ...world, watch, data, cards, check, addApps };
}

test('a new app gets one calm message instead of an alert', async () => {
  const { check, cards } = openWatch();
  expect(await check()).toEqual([app]);
  await check(120_000);
  expect(cards()).toMatchObject([{ state: 'waiting', title: `${app} needs 1 value at kv/${app}` }]);
  expect(JSON.stringify(cards())).not.toContain(admin.id);
});

test('the message waits for the configured time', async () => {
  const { check, cards } = openWatch({ waitMs: 300_000 });
  await check();
  expect(cards()).toEqual([]);
  await check(300_000);
  expect(cards()).toHaveLength(1);
});

test('the alert can’t overtake a message that is almost due', async () => {
  const { check, cards } = openWatch({ waitMs: 3_600_000 });
  await check();
  expect(await check(3_000_000)).toEqual([app]);
  expect(cards()).toEqual([]);
});

describe.each([
  [
    'a lookup fails',
    ({ harness }) => vi.spyOn(harness.vault, 'versionKeys').mockRejectedValue(fault('deadline-passed')),
  ],
  [
    'a new leader hasn’t read its messages',
    ({ watch }) => vi.spyOn(watch.store, 'isLeader').mockReturnValue(false),
  ],
])('while %s', (_what, obstruct) => {
  test('the alert waits for the message', async () => {
    const world = openWatch();
    const obstacle = obstruct(world);
    expect(await world.check()).toEqual([app]);
    expect(world.cards()).toEqual([]);
    obstacle.mockRestore();
    await world.check(10_000);
    expect(world.cards()).toHaveLength(1);
  });

  test('the alert waits for only 30 seconds', async () => {
    const world = openWatch();
    obstruct(world);
    await world.check();
    expect(await world.check(29_999)).toEqual([app]);
    expect(await world.check(1)).toEqual([]);
    expect(await world.check(1)).toEqual([]);
  });
});

test.each([
  ['no message', false],
  ['no second message', true],
])('an app that syncs during its lookup gets %s, and no alert', async (_what, hasMessage) => {
  const { check, cards, harness } = openWatch();
  if (hasMessage) await check();
  const checking = check();
  harness.vault.put(app, { SESSION_SECRET: canary });
  harness.cluster.add(externalSecret(app, [`${app}#SESSION_SECRET`], { syncedResourceVersion: '1-a' }));
  expect(await checking).toEqual([app]);
  expect(cards()).toHaveLength(hasMessage ? 1 : 0);
});

test('an app that syncs during a check gets no alert, unless it fails again', async () => {
  const { check, watch, harness } = openWatch();
  await check();
  const failures = [{ ...waitingSecret(app, []), lacksValue: true }];
  harness.cluster.add(externalSecret(app, [`${app}#SESSION_SECRET`], { syncedResourceVersion: '1-a' }));
  expect([...(await watch.cover(failures, call))]).toEqual([app]);
  expect([...(await watch.cover(failures, call))]).toEqual([]);
});

test.each([
  [
    'has synced before',
    ({ harness }) => harness.cluster.add(waitingSecret(app, [`${app}#A`], { syncedResourceVersion: '1-a' })),
  ],
  [
    'lacks a value that another Secret still has',
    ({ harness }) =>
      harness.cluster.add(
        externalSecret('media/old', [`${app}#SESSION_SECRET`], { syncedResourceVersion: '1-a' }),
      ),
  ],
  [
    'reads a path that a PushSecret manages',
    ({ harness }) => harness.vault.put(app, { x: canary }, { 'managed-by': 'external-secrets' }),
  ],
  ['reads a Vault whose versions can’t be compared', ({ data }) => Object.assign(data, { isIntact: false })],
  ['reads a Vault that has lost data', ({ data }) => Object.assign(data, { isLost: true })],
])('an ExternalSecret that %s keeps its alert', async (_what, arrange) => {
  const world = openWatch();
  arrange(world);
  expect(await world.check()).toEqual([]);
  expect(world.cards()).toEqual([]);
});

test('the buttons go away while Vault may have lost data', async () => {
  const { check, cards, data } = openWatch();
  await check();
  data.isLost = true;
  await check();
  expect(cards()[0].actions.map(({ label }) => label)).toEqual(['Status']);
  data.isLost = false;
  await check();
  expect(cards()[0].actions[0].label).toBe('Provide the values');
});

test('if someone writes the values another way, it closes, and no alert follows before the next sync', async () => {
  const { check, cards, harness } = openWatch();
  await check();
  harness.vault.put(app, { SESSION_SECRET: canary });
  expect(await check(60_000)).toEqual([app]);
  expect(cards()).toMatchObject([{ title: `${app} no longer needs values`, actions: [] }]);
  expect(await check(2 * 3_600_000)).toEqual([]);
});

test('a namespace gets at most three messages', async () => {
  const { check, cards, addApps } = openWatch();
  addApps('home/a', 'home/b', 'home/c');
  expect(await check()).toHaveLength(3);
  expect(cards()).toHaveLength(3);
});

test('a namespace gets at most six messages an hour, and is no crowd by itself', async () => {
  const { check, cards, addApps, harness } = openWatch();
  await check();
  for (const round of [1, 2, 3]) {
    for (const name of harness.cluster.external.keys())
      if (name.includes('flood/')) harness.cluster.external.delete(name);
    addApps(...['a', 'b', 'c', 'd', 'e', 'f'].map((name) => `flood/${name}${round}`));
    await check(60_000);
  }
  expect(cards().filter(({ state }) => state === 'failure')).toEqual([]);
  expect(cards()).toHaveLength(7);
});

test('a later crowd gets a new summary', async () => {
  const { check, cards, addApps, harness } = openWatch();
  addApps('a/web', 'b/web', 'c/web', 'd/web');
  await check();
  for (const name of ['e/web', 'f/web', 'g/web', 'h/web', 'i/web']) {
    const secret = waitingSecret(name, [`${name}#SESSION_SECRET`]);
    const since = new Date(Date.now() + 3_600_000).toISOString();
    harness.cluster.add({ ...secret, ready: { ...secret.ready, since } });
  }
  await check(2 * 3_600_000);
  expect(cards()).toMatchObject([
    { state: 'info' },
    { state: 'failure', title: expect.stringContaining('10 apps') },
  ]);
});

test('the last app of a summary still gets the question about an empty Vault', async () => {
  const { check, addApps, harness, watch, provide } = openWatch();
  const others = ['a/web', 'b/web', 'c/web', 'd/web'];
  addApps(...others);
  await check();
  await recordsIn(harness.leases).of(offerMessageRecord).save(undefined, watch.store.state, call);
  for (const name of others) harness.cluster.add(externalSecret(name, [`${name}#x`]));
  expect(wordsOf(await provide())).toMatch(/Vault may be empty.*copy its values/s);
});

test('many apps at once get one summary, which mentions people and offers no values', async () => {
  const { check, cards, addApps, harness } = openWatch();
  await check();
  addApps('a/web', 'b/web', 'c/web', 'd/web');
  expect(await check()).toHaveLength(5);
  const [earlier, summary, ...more] = cards();
  expect([earlier.title, more]).toEqual([expect.stringContaining('one of many apps'), []]);
  expect(wordsOf(summary)).toMatch(/5 apps lack their values.*@robin.*runbooks\/restore\.md/s);
  expect(summary.actions.map(({ command }) => command.name)).toEqual(['vault status', 'secret list']);
  // A restore has brought all but one back.
  for (const name of ['a/web', 'b/web', 'c/web', 'd/web'])
    harness.cluster.add(externalSecret(name, [`${name}#x`]));
  await check(120_000);
  expect(
    cards()
      .map(({ title }) => plainText(title))
      .slice(1),
  ).toEqual([expect.stringContaining('1 app lacks')]);
});

test('in a cluster where nothing has synced, three apps are many', async () => {
  const { check, cards, addApps, harness } = openWatch();
  harness.cluster.external.clear();
  addApps('a/web', 'b/web', 'c/web');
  await check();
  expect(cards()).toMatchObject([{ state: 'failure' }]);
});

test('the operation continues in the message, which the watcher then leaves alone', async () => {
  const { check, cards, watch, harness } = openWatch();
  await check();
  harness.messages.push(cards());
  watch.store.update((state) => markPublished(state, 1, { message: '0' }, Date.now()));
  await recordsIn(harness.leases).of(offerMessageRecord).save(undefined, watch.store.state, call);
  const request = harness.read(cards()[0].actions[0].command.line);
  await harness.dispatcher.run({
    ...request,
    actor: admin,
    replyTo: { surface: 'slack' },
    deliveryId: 'press',
    signal: call.signal,
  });
  expect(harness.messages.map((each) => each.at(-1).state)).toEqual(['success']);
  await check(60_000);
  expect(cards()).toEqual([]);
});

test('it stays open after a sync, until Vault has every key that the pods wait for', async () => {
  const { check, cards, harness } = openWatch({ reads: [app] });
  harness.cluster.workloads.at(-1).workload.references = [{ use: 'env', keys: ['ONE', 'TWO'] }];
  await check();
  harness.vault.put(app, { ONE: canary });
  harness.cluster.add(externalSecret(app, [app], { syncedResourceVersion: '1-a' }));
  await check(60_000);
  expect(cards()).toMatchObject([{ title: `${app} has values in Vault, but still lacks “TWO”` }]);
  harness.vault.overwrite(app, { ONE: canary, TWO: canary });
  await check(60_000);
  expect(cards()).toMatchObject([{ title: `${app} no longer needs values` }]);
});

test('if nothing names the keys, it waits for the sync without an alert', async () => {
  const { check, cards, harness } = openWatch({ reads: [app] });
  await check();
  harness.vault.put(app, { ONE: canary });
  expect(await check(60_000)).toEqual([app]);
  expect(cards()[0].title).toContain('hasn’t synced them yet');
});

test('a missing path that gets pinned is left to the alert', async () => {
  const { check, cards, harness } = openWatch();
  await check();
  const secret = waitingSecret(app, ['home/other#A']);
  harness.cluster.add({ ...secret, reads: [{ ...secret.reads[0], version: '2' }] });
  expect(await check(60_000)).toEqual([]);
  expect(cards()[0].title).toContain('can’t offer values');
});

test('a message hints at a similar path without naming it, and lists the mount once a day', async () => {
  const { check, cards, harness } = openWatch();
  harness.vault.put('private/notebook', { SESSION_SECRET: canary });
  const list = vi.spyOn(harness.vault, 'list');
  await check();
  await check(23 * 3_600_000);
  expect(cards()[0].actions[0].label).toBe('Find its old values');
  expect(JSON.stringify(cards())).not.toContain('private');
  expect(list).toHaveBeenCalledOnce();
});

test('a message says if the other paths couldn’t be listed', async () => {
  const { check, cards, harness } = openWatch();
  harness.vault.fails.set('list', fault('vault-denied'));
  await check();
  expect(cards()[0].lines.at(-1)).toContain('couldn’t check every other path');
});

test.each([
  ['its own ExternalSecret needs no alert', { target: app, change: 'new' }, [app]],
  ['an existing one keeps its alert', { target: app, change: 'add' }, []],
  ['another reader gets the usual alert', { target: 'home/other', change: 'new' }, []],
])('a path gets no offer while it has an open request, and %s', async (_, progress, covered) => {
  const requests = [{ record: { path: app, sources: [{}], progress } }];
  const { check, cards } = openWatch({ requests });
  expect(await check()).toEqual(covered);
  expect(cards()).toEqual([]);
  requests.pop();
  await check();
  expect(cards()).toHaveLength(1);
});
