import { afterEach, expect, test } from 'vitest';
import { startWatch, type Watch } from '../../../../src/app/watchers/run.ts';
import { plainText } from '../../../../src/core/cards/card.ts';
import { type Clock, systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import type { Replica } from '../../../../src/core/ports/vault.ts';
import { watchAlerts } from '../../../../src/features/alerts/watch.ts';
import { overviewFeature } from '../../../../src/features/overview/feature.ts';
import { MetadataCache } from '../../../../src/keys/catalog/metadata-cache.ts';
import { Freezes } from '../../../../src/workflows/freeze/store.ts';
import { externalSecret, FakeCluster } from '../../../support/fake-cluster.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { FakeSnapshots } from '../../../support/fake-snapshots.ts';
import { FakeVault } from '../../../support/fake-vault.ts';
import { layoutOfOne } from '../../../support/fleet-of-one.ts';
import { recordsIn } from '../../../support/records.ts';
import { until } from '../../engine/world.ts';

let watch: Watch | undefined;

afterEach(() => watch?.close());

test('reports a sealed Vault during quiet hours, and defers non-urgent alerts until they end', async () => {
  let now = Date.parse('2026-11-20T12:00:00Z');
  let looks = 0;
  const clock: Clock = {
    ...systemClock,
    now: () => now,
    sleep: (ms, signal) => systemClock.sleep(Math.min(ms, 5), signal),
  };
  const vault = new FakeVault(() => Date.parse('2026-06-01T00:00:00Z'));
  vault.put('media/jellyfin', { 'api-key': 'x' }, { 'chatelaine-every': '*=30d' });
  const replica = { name: 'vault-0', address: 'http://vault-0', state: 'active' } as Replica;
  let state: Replica['state'] = 'active';
  vault.replicas = async () => {
    looks += 1;
    return [{ ...replica, state }];
  };
  const cluster = new FakeCluster();
  cluster.add(externalSecret('media/jellyfin', ['media/jellyfin#api-key']));
  const snapshots = new FakeSnapshots();
  const cronJob = { schedule: '17 */6 * * *', suspended: false, createdAt: '2026-01-01T00:00:00Z' };
  snapshots.sight = { cronJob, lastGood: '2026-11-20T06:17:00Z', runs: [] };
  const leases = new FakeLeases();
  const records = recordsIn(leases, { clock });
  const told: string[] = [];
  const options = { clock, log: silentLog };
  watch = startWatch({
    ...options,
    leases,
    records,
    owner: 'a',
    durationSeconds: 15,
    graceMs: 60_000,
    quietHours: { from: 20, to: 10, zone: 'UTC' },
    tasks(leading) {
      const alerts = {
        ...leading,
        records,
        signals: {},
        ...options,
        fleet: layoutOfOne,
        optionsOf: () => ({
          vault,
          cluster,
          secretSync: cluster,
          workloads: cluster,
          missingKeys: async () => [],
          metadataCache: new MetadataCache({ vault, clock, records }),
        }),
        surface: {
          show: async (_place, { title }) => {
            told.push(plainText(title));
            return {};
          },
          update: async () => undefined,
          reply: async () => undefined,
        },
        place: { surface: 'slack', channel: 'C0PLATFORM' },
        mention: [],
        freezes: new Freezes({ records, clock }),
        weekly: { day: 'monday', hour: 9, zone: 'UTC' },
        awaitingValues: async () => new Set(),
        snapshots: { snapshots, pollMs: 1_000, rules: { maxAgeMs: 24 * 3_600_000, graceMs: 0 } },
        pollMs: 1_000,
        stableMs: 300_000,
        failingMs: 60_000,
      };
      const mounts = [
        { ...alerts.optionsOf(), vaultName: layoutOfOne.main.vault, readFailures: async () => [] },
      ];
      const fleet = { ...layoutOfOne, viewOf: () => ({}) };
      const context = {
        ...alerts,
        fleet,
        channel: alerts,
        mounts,
        todoSources: [],
        refreshHomes: async () => undefined,
      };
      return [watchAlerts(alerts), ...overviewFeature.tasks(context as never)];
    },
  });
  await until('the week to be known', () => leases.stored.has('reminders'));
  now = Date.parse('2026-11-23T09:30:00Z');
  state = 'sealed';
  await until('the alert', () => told.length > 0);
  const before = looks;
  await until('more looks', () => looks > before + 20);
  expect(told).toEqual(['Vault is sealed and can’t serve secrets']);
  now = Date.parse('2026-11-23T10:00:00Z');
  await until('the rest', () => told.length > 2);
  expect(told.slice(1).toSorted()).toEqual([
    'Vault snapshots have stopped',
    'media/jellyfin is overdue for rotation',
  ]);
});
