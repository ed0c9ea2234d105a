import { expect, onTestFinished, test } from 'vitest';
import { externalSecret, FakeCluster, objectName } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { admin, grant, openHarness, shell } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';
import { says, startWatchWorld } from '../watch-world.ts';

const path = 'media/jellyfin';

/** A watch and a dispatcher that share their Leases and Vault's data. */
async function open(nodeFields = {}) {
  const all = ['read', 'rotate', 'sync', 'policy', 'confirm'];
  const harness = openHarness({ grants: [grant(8, shell.id, all, ['*']), grant(9, admin.id, all, ['*'])] });
  harness.vault.overwrite(path, { 'api-key': 'newer' });
  const cluster = new FakeCluster();
  const secret = externalSecret(path, [`${path}#api-key`], { syncedResourceVersion: '1-a' });
  cluster.add(secret);
  const node = {
    name: 'vault-0',
    address: 'http://vault',
    state: 'active',
    clusterId: 'first',
    ...nodeFields,
  };
  let polls = 0;
  const replicas = async () => {
    polls += 1;
    return [{ ...node }];
  };
  const world = await startWatchWorld({ cluster, leaseSeconds: 60, watched: { replicas } });
  Object.assign(world.leases, { real: harness.leases });
  world.metadata = (each) => harness.vault.metadata(each);
  onTestFinished(() => Promise.all([world.close(), harness.operations.close()]));
  const watch = world.startReplica('first');
  const stored = () => JSON.stringify(harness.leases.stored.get('incident-data')) ?? '';
  const channel = () => world.messages.map(says).join('\n');
  await expect.poll(stored).toContain(path);
  return {
    harness,
    world,
    watch,
    node,
    cluster,
    stored,
    channel,
    async keepPolling() {
      const from = polls;
      await expect.poll(() => polls).toBeGreaterThan(from + 30);
    },
    async seal() {
      node.state = 'sealed';
      await expect.poll(channel).toContain('Vault is sealed');
      const ready = {
        status: 'False',
        reason: 'Failed',
        message: '',
        since: new Date().toISOString(),
      } as const;
      cluster.pointing = [{ kind: 'ClusterSecretStore', name: 'vault', ready }];
    },
    restoreSnapshot() {
      const entry = harness.vault.store.entry(path);
      entry.versions.delete(entry.current);
      entry.current -= 1;
    },
  };
}

test.each([
  ['cluster ID changed', ({ node }) => Object.assign(node, { clusterId: 'second' })],
  [`of kv/${path}, written`, ({ restoreSnapshot }) => restoreSnapshot()],
])('another Vault gets no all-clear and no resync until a person confirms: %s', async (cause, lose) => {
  const t = await open();
  await t.seal();
  lose(t);
  t.node.state = 'active';
  await expect.poll(t.channel).toContain(cause);
  expect(t.channel()).toContain('kubectl scale deployment/external-secrets -n external-secrets --replicas=0');
  await expect.poll(t.channel).toContain('Vault is up, but may have lost data');
  const deployment = { namespace: 'external-secrets', name: 'external-secrets', isScaledDown: true };
  t.cluster.outages = [{ problem: { code: 'controller-down', deployment }, secrets: [objectName(path)] }];
  await t.keepPolling();
  expect(t.channel()).not.toContain('--replicas=1');
  expect(t.cluster.looked).toEqual([]);
  const states = t.world.messages.flatMap(({ cards, thread }) =>
    [...cards, ...thread].map(({ state }) => state),
  );
  expect(states).not.toContain('success');

  await t.harness.ask('vault confirm data');
  await expect.poll(t.channel).toContain('Resumed syncs');
  await expect.poll(() => t.cluster.looked).not.toEqual([]);
});

test('the alert for empty volumes says to stop External Secrets, and nothing says to start it', async () => {
  const t = await open();
  t.node.state = 'uninitialised';
  await expect.poll(t.channel).toContain('Vault is not initialised');
  expect(t.channel()).toContain('kubectl scale deployment/external-secrets -n external-secrets --replicas=0');
  const deployment = { namespace: 'external-secrets', name: 'external-secrets', isScaledDown: true };
  const outages = [{ problem: { code: 'controller-down', deployment }, secrets: [objectName(path)] }];
  t.cluster.outages = outages;
  await t.keepPolling();
  expect(t.channel()).not.toContain('--replicas=1');
  t.harness.cluster.outages = outages;
  t.harness.vault.seen = [{ ...t.node }];
  expect(wordsOf(await t.harness.ask('vault status'))).not.toContain('--replicas=1');
  t.node.state = 'active';
  await expect.poll(t.channel).toContain('--replicas=1');
});

test('the all-clear waits until the versions can be compared', async () => {
  const t = await open();
  const { metadata } = t.world;
  await t.seal();
  t.world.metadata = () => Promise.reject(fault('vault-unreachable'));
  t.node.state = 'active';
  await t.keepPolling();
  expect(t.channel()).not.toContain('recovered');
  t.world.metadata = metadata;
  await expect.poll(t.channel).toContain('Vault has recovered');
});

test('a version that Vault refuses to show is compared later', async () => {
  const t = await open();
  const { metadata } = t.world;
  await t.seal();
  t.restoreSnapshot();
  t.world.metadata = () => Promise.reject(fault('vault-denied'));
  t.node.state = 'active';
  await expect.poll(t.channel).toContain('Vault has recovered');
  t.world.metadata = metadata;
  t.cluster.add(externalSecret(path, [`${path}#api-key`], { syncedResourceVersion: '2-b' }));
  await expect.poll(t.channel).toContain('Vault has lost recent changes');
});

test('the alert about another Vault asks whether the Secrets have first values', async () => {
  const t = await open();
  t.node.clusterId = 'restored';
  await expect.poll(t.channel).toMatch(/first values\? Then keep Vault’s values.*#after-a-rebuild/);
});

test('a restore while the bot is stopped is noticed, and commands then ask or warn', async () => {
  const { harness, ...t } = await open();
  await t.watch.close();
  t.restoreSnapshot();
  const second = t.world.startReplica('second');
  await expect.poll(t.stored).toContain('messageRef');
  await second.close();
  t.world.startReplica('third');
  await t.keepPolling();
  expect(t.world.messages).toHaveLength(1);

  const sync = `secret sync ${path}`;
  expect((await harness.ask('vault status')).title).toBe('Vault has lost recent changes');
  expect((await harness.ask('secret list')).title).toContain('Vault has lost recent changes');
  const { seen } = harness.vault;
  harness.vault.seen = seen.map((each) => ({ ...each, state: 'sealed' }));
  expect(wordsOf(await harness.ask('vault status'))).toMatch(/Stop External Secrets.*unseal/s);
  harness.vault.seen = seen;
  const { command, rawArgs } = harness.read(sync, admin);
  const request = {
    command,
    rawArgs,
    actor: admin,
    deliveryId: 'slack',
    signal: new AbortController().signal,
  };
  const { card } = await harness.dispatcher.run({ ...request, replyTo: { surface: 'slack' } });
  expect(card.title).toContain('may overwrite the only copy');
  expect(wordsOf(await harness.ask(sync, shell))).toContain('Vault may have lost data');

  const preview = await harness.ask(t.world.messages[0].cards.at(-1).actions[0].command);
  await harness.ask(preview.actions[0].command);
  expect(wordsOf(await harness.ask(sync, shell))).not.toContain('Vault may have lost data');
});

test('a confirmation doesn’t cover a later loss', async () => {
  const t = await open();
  t.node.clusterId = 'second';
  await expect.poll(t.stored).toContain('other-cluster');
  await t.harness.ask('vault confirm data');
  await expect.poll(t.stored).toContain('second');
  t.node.clusterId = 'third';
  await t.keepPolling();
  expect(says(t.world.messages[1])).toContain('Stop External Secrets now');
});

test.each([
  ['runs', {}, 1],
  ['runs if no node can be polled', { state: 'unreachable', clusterId: undefined }, 1],
  ['leaves the night unclaimed after a loss', { clusterId: 'second' }, 0],
])('the schedule %s', async (_what, node, expected) => {
  const t = await open();
  await t.watch.close();
  Object.assign(t.node, node);
  let runs = 0;
  t.world.rotate = async () => {
    runs += 1;
    return 'continue';
  };
  t.world.startReplica('second');
  await t.keepPolling();
  await t.keepPolling();
  await expect.poll(() => runs).toBe(expected);
  expect(t.harness.leases.stored.has('auto-rotations')).toBe(expected > 0);
});

test.each([
  ['2026-01-01T00:00:00Z', 'other-cluster'],
  [undefined, 'second'],
])(
  'without an earlier cluster ID, an empty Vault is a loss only if it had served a sync: %s',
  async (refreshTime, record) => {
    const t = await open({ clusterId: undefined });
    t.cluster.add(externalSecret(path, [`${path}#api-key`], { refreshTime }));
    t.node.state = 'uninitialised';
    await t.keepPolling();
    Object.assign(t.node, { state: 'active', clusterId: 'second' });
    await expect.poll(t.stored).toContain(record);
  },
);
