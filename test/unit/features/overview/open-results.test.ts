import { afterEach, expect, test } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { followOpenResults, openResults } from '../../../../src/features/overview/open-results.ts';
import { MetadataCache } from '../../../../src/keys/catalog/metadata-cache.ts';
import { fault } from '../../../support/fake-vault.ts';
import { FakeWorker, rejectNewValues } from '../../../support/fake-worker.ts';
import { fastClock } from '../../../support/fast-clock.ts';
import { openHarness } from '../../../support/harness.ts';
import { waitFor } from '../../../support/until.ts';

let stop = new AbortController();
afterEach(() => stop.abort());

const call = { signal: new AbortController().signal, requestId: 'test' };

function openBot(options = {}) {
  stop = new AbortController();
  const harness = openHarness(options);
  const { vault, cluster, records, operations, view } = harness;
  const clock = fastClock(6000);
  const updates = [];
  let checks = 0;
  const mount = {
    ...view,
    metadataCache: new MetadataCache({ vault, clock, records }),
    readFailures: (each) => cluster.failures(each),
  };
  const loops = followOpenResults({
    mounts: [mount],
    operations,
    records,
    cards: { update: async (_message, card) => void updates.push(card) },
    todoSources: [],
    isLeader: () => ++checks > 0,
    clock,
    log: silentLog,
  });
  for (const each of loops) void each.run(stop.signal);
  async function afterChecks() {
    const before = checks;
    await waitFor(() => checks > before + 5, 'more checks');
    return updates;
  }
  return { ...harness, afterChecks, stored: () => records.of(openResults).list(call) };
}

async function leaveLeakOpen(scope = 'media/jellyfin') {
  const bot = openBot();
  bot.vault.put('media/jellyfin', { 'api-key': 'x' }, { 'chatelaine-locations': 'api-key=external' });
  const result = await bot.ask(`secret leaked ${scope} --confirm`);
  expect(result.state).toMatch(/failure|warning/);
  return { ...bot, result };
}

test('a result stays while its item is open, and is then marked as out of date, once', async () => {
  const { ask, afterChecks, stored, result } = await leaveLeakOpen();
  expect(await afterChecks()).toEqual([]);
  for (const kind of ['leaked', 'leaked-versions'])
    await ask(`secret dismiss media/jellyfin --kind ${kind} --reason unused`);
  const [card, ...others] = await afterChecks();
  expect(card).toMatchObject({ state: 'info', title: 'This result for media/jellyfin is out of date' });
  expect(card.details).toContain(plainText(result.title));
  expect(others).toEqual([]);
  expect(await stored()).toEqual([]);
});

test('a result stays while Vault can’t be read', async () => {
  const { vault, afterChecks, stored } = await leaveLeakOpen();
  await afterChecks();
  vault.metadata = () => Promise.reject(fault('vault-unreachable'));
  expect(await afterChecks()).toEqual([]);
  expect(await stored()).toHaveLength(1);
});

test('a result stays while a cluster isn’t visible', async () => {
  const { cluster, afterChecks } = await leaveLeakOpen();
  await afterChecks();
  const health = cluster.health();
  cluster.health = () => ({ ...health, unreachable: ['staging'] });
  cluster.externalSecrets = () => [];
  expect(await afterChecks()).toEqual([]);
});

test('a change that failed before its write isn’t tied to an earlier item', async () => {
  const { ask, vault, afterChecks, stored } = await leaveLeakOpen();
  await afterChecks();
  vault.patch = () => Promise.reject(fault('vault-denied'));
  expect((await ask('secret rotate media/jellyfin api-key --location vault-only --confirm')).state).toBe(
    'failure',
  );
  await afterChecks();
  expect(await stored()).toHaveLength(1);
});

test('a report of a namespace that leaves steps by hand isn’t followed, because some may be about no secret', async () => {
  const { afterChecks, stored } = await leaveLeakOpen('media');
  await afterChecks();
  expect(await stored()).toEqual([]);
});

test('a rotation whose automatic undo was frozen is out of date once someone has undone it', async () => {
  const bot = openBot({ worker: new FakeWorker() });
  const { cluster, ask, runAnyway, afterChecks } = bot;
  rejectNewValues(bot);
  const pods = cluster.pods.bind(cluster);
  let freezing;
  cluster.pods = async (name) => {
    if (cluster.restarted.length > 0) await (freezing ??= ask('secret freeze media --reason release'));
    return pods(name);
  };
  await ask('secret rotate media/jellyfin api-key');
  expect(await afterChecks()).toEqual([]);
  await ask('secret thaw media');
  await runAnyway('secret undo media/jellyfin');
  expect(await afterChecks()).toMatchObject([{ title: 'This result for media/jellyfin is out of date' }]);
});
