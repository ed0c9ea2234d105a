import { describe, expect, test } from 'vitest';
import type { Call } from '../../../../../src/core/async/call.ts';
import { type Card, plainText } from '../../../../../src/core/cards/card.ts';
import { type Clock, systemClock } from '../../../../../src/core/clock.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import type { Leases } from '../../../../../src/core/ports/leases.ts';
import { remindOfOpenWork } from '../../../../../src/features/overview/reminder/reminder.ts';
import { MetadataCache } from '../../../../../src/keys/catalog/metadata-cache.ts';
import { nothingFrozen } from '../../../../../src/workflows/freeze/state.ts';
import { externalSecret, FakeCluster } from '../../../../support/fake-cluster.ts';
import { FakeLeases } from '../../../../support/fake-leases.ts';
import { FakeVault, fault } from '../../../../support/fake-vault.ts';
import { failListsOf, recordsIn } from '../../../../support/records.ts';
import { dropEncryptionKey } from '../../../../support/removed-key.ts';
import { until } from '../../../engine/world.ts';

/** Like a network: a call that was aborted does nothing. */
function abortable(leases: Leases): Leases {
  const done = async <T>({ signal }: Call, work: () => Promise<T>): Promise<T> => {
    if (signal.aborted) throw fault('deadline-passed');
    return work();
  };
  return {
    create: (lease, call) => done(call, () => leases.create(lease, call)),
    replace: (lease, call) => done(call, () => leases.replace(lease, call)),
    get: (name, call) => done(call, () => leases.get(name, call)),
    list: (label, call) => done(call, () => leases.list(label, call)),
    remove: (lease, call) => done(call, () => leases.remove(lease, call)),
  };
}

/**
 * One channel, a clock that the test sets, and any number of pods that all believe they are the
 * leader.
 */
function openWeek(custom: Record<string, string> = { 'chatelaine-every': '*=30d' }, frozen = nothingFrozen) {
  const week = { now: Date.parse('2026-11-20T12:00:00Z') };
  const clock: Clock = { ...systemClock, now: () => week.now };
  const vault = new FakeVault(() => Date.parse('2026-06-01T00:00:00Z'));
  vault.put('media/jellyfin', { 'api-key': 'x' }, custom);
  const cluster = new FakeCluster();
  cluster.add(externalSecret('media/jellyfin', ['media/jellyfin#api-key']));
  const leases = new FakeLeases();
  const posted: Card[] = [];
  const slack = { down: false, hangs: false, asked: 0 };
  const stop = new AbortController();
  const checks = { count: 0 };
  const start = (role: 'leader' | 'follower' = 'leader', gitops?: object): Promise<void> =>
    remindOfOpenWork({
      gitops,
      todoSources: [],
      metadataCache: new MetadataCache({ vault, clock, records: recordsIn(abortable(leases), { clock }) }),
      cluster,
      secretSync: cluster,
      workloads: cluster,
      readFailures: (call) => cluster.failures(call),
      freezes: { readRecent: async () => frozen },
      fleet: { clusters: [] },
      records: recordsIn(abortable(leases), { clock }),
      surface: {
        async show(_place, card, { signal }) {
          slack.asked += 1;
          if (slack.hangs)
            await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
          if (signal.aborted) throw fault('slack-unreachable');
          if (slack.down) throw fault('slack-unreachable');
          posted.push(card);
          return {};
        },
        update: async () => undefined,
      },
      place: { surface: 'test' },
      weekly: { day: 'monday', hour: 9, zone: 'UTC' },
      role: () => {
        checks.count += 1;
        return role;
      },
      clock,
      log: silentLog,
      checkIntervalMs: 5,
    }).run(stop.signal);
  const slot = (): string | undefined => leases.stored.get('reminders')?.annotations['chatelaine.dev/record'];
  /** Waits for some more checks, so that a wrong message would have been posted. */
  const aWhile = (): Promise<void> => {
    const before = checks.count;
    return until('more checks', () => checks.count > before + 10);
  };
  return { week, vault, cluster, posted, slack, leases, start, slot, aWhile, stop: () => stop.abort() };
}

const monday = Date.parse('2026-11-23T09:00:00Z');

describe('the weekly list', () => {
  test('names a removed encryption key of a path that the bot has never delivered', async () => {
    const week = openWeek({});
    dropEncryptionKey(week);
    const loop = week.start();
    await until('the week to be known', () => week.slot() !== undefined);
    week.week.now = monday;
    await until('it is posted', () => week.posted.length > 0);
    week.stop();
    await loop;
    expect(JSON.stringify(week.posted)).toContain('removed the encryption key N8N_ENCRYPTION_KEY');
  });

  test.each([
    ['api-key', []],
    ['other', ['Rotate media/jellyfin']],
  ])('offers to replace a leaked key unless a pull request will write it (%s)', async (name, steps) => {
    const week = openWeek({
      'chatelaine-locations': 'api-key=vault-only',
      'chatelaine-values': 'api-key=1-7|leaked:2026-11-01T00:00:00.000Z',
    });
    const record = { path: 'media/jellyfin', sources: [{ by: 'hand', name }] };
    const view = { vault: 'vault', mount: 'kv' };
    const fleet = { main: view, mounts: [view], clusters: [] };
    const loop = week.start('leader', { view, fleet, proposals: { list: async () => [{ record }] } });
    await until('the week to be known', () => week.slot() !== undefined);
    week.week.now = monday;
    await until('it is posted', () => week.posted.length > 0);
    week.stop();
    await loop;
    expect(JSON.stringify(week.posted)).toMatch(/api-key.*leaked|leaked.*api-key/);
    expect(week.posted[0].actions.slice(0, -1).map(({ label }) => label)).toEqual(steps);
  });

  test('is posted once, however many pods there are, and again a week later', async () => {
    const week = openWeek();
    const loops = [week.start(), week.start(), week.start('follower')];
    await until('the week to be known', () => week.slot() === '"2026-11-16"');
    await week.aWhile();
    expect(week.posted).toEqual([]);
    week.week.now = monday;
    await until('it is posted', () => week.posted.length > 0);
    await week.aWhile();
    expect(week.posted).toHaveLength(1);
    const [card] = week.posted;
    expect(plainText(card?.title ?? '')).toBe('media/jellyfin is overdue for rotation');
    expect(card?.table?.rows).toEqual([['media/jellyfin', 'all', '145 days']]);
    // A pod that starts later knows that the list was posted.
    loops.push(week.start());
    await week.aWhile();
    expect(week.posted).toHaveLength(1);
    week.week.now = monday + 7 * 24 * 3_600_000;
    await until('the next is posted', () => week.posted.length === 2);
    week.stop();
    await Promise.all(loops);
  });

  test('is not posted if nothing is overdue', async () => {
    const week = openWeek({});
    const loop = week.start();
    await until('the week to be known', () => week.slot() === '"2026-11-16"');
    week.week.now = monday;
    await until('the week to be done', () => week.slot() === '"2026-11-23"');
    await week.aWhile();
    expect(week.slack.asked).toBe(0);
    week.stop();
    await loop;
  });

  test('is posted without items if the leaks can’t be read', async () => {
    const week = openWeek({});
    failListsOf(week.leases, { name: 'leak' });
    const loop = week.start();
    await until('the week to be known', () => week.slot() === '"2026-11-16"');
    week.week.now = monday;
    await until('it is posted', () => week.posted.length > 0);
    await week.aWhile();
    week.stop();
    await loop;
    expect(week.posted).toMatchObject([{ state: 'warning', lines: [expect.stringContaining('no access')] }]);
  });

  test('is left to the next leader if this one has to stop before Slack responds', async () => {
    const week = openWeek();
    week.slack.hangs = true;
    const loop = week.start();
    await until('the week to be known', () => week.slot() === '"2026-11-16"');
    week.week.now = monday;
    await until('Slack to be asked', () => week.slack.asked === 1);
    expect(week.slot()).toBe('"2026-11-23"');
    week.stop();
    await loop;
    expect(week.slot()).toBe('"2026-11-16"');
  });

  test('waits until Slack and Vault are available', async () => {
    const week = openWeek();
    const loop = week.start();
    await until('the week to be known', () => week.slot() === '"2026-11-16"');
    week.vault.fails.set('metadata', fault('vault-sealed'));
    week.week.now = monday;
    await week.aWhile();
    expect(week.slot()).toBe('"2026-11-16"');
    week.slack.down = true;
    week.vault.fails.clear();
    await until('it was tried', () => week.slack.asked > 1);
    expect(week.posted).toEqual([]);
    week.slack.down = false;
    await until('it is posted', () => week.posted.length === 1);
    await week.aWhile();
    expect(week.posted).toHaveLength(1);
    week.stop();
    await loop;
  });
});

test('an expiry is announced 30, 7 and 1 days ahead and on its date, or on the next day that the bot runs', async () => {
  const week = openWeek({
    'chatelaine-locations': 'api-key=vault-only',
    'chatelaine-values': 'api-key=1-7|expires:2026-12-31',
  });
  const loops = [week.start(), week.start()];
  for (const day of ['11-20', '11-30', '12-01', '12-02', '12-23', '12-25', '12-29', '12-30', '12-31']) {
    week.week.now = Date.parse(`2026-${day}T12:00:00Z`);
    await until(
      day,
      () =>
        week.leases.stored.get('reminders-main-expiry')?.annotations['chatelaine.dev/record'] ===
        `"2026-${day}"`,
    );
  }
  week.stop();
  await Promise.all(loops);
  expect(week.posted.map(({ title }) => plainText(title).replace('api-key in media/jellyfin ', ''))).toEqual([
    'expires in 30 days, on 2026-12-31',
    '1 item needs attention',
    'expires in 6 days, on 2026-12-31',
    '1 item needs attention',
    'expires in 1 day, on 2026-12-31',
    'expired on 2026-12-31',
  ]);
});
