/** What a batch does and reports when an app breaks, a freeze applies or the rotation window closes. */

import { describe, expect, test } from 'vitest';
import { systemClock } from '../../../../../src/core/clock.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { RoleName, VaultMount } from '../../../../../src/core/names/names.ts';
import { MetadataCache } from '../../../../../src/keys/catalog/metadata-cache.ts';
import { hasFailedDelivery } from '../../../../../src/workflows/rotation/batch/progress.ts';
import { type BatchKind, kindNamed } from '../../../../../src/workflows/rotation/kinds/kinds.ts';
import {
  runScheduledRotations,
  startDueRotations,
} from '../../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import {
  admin,
  canary,
  mediaPerson,
  nightContext,
  openHarness,
  shownText,
} from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';
import { recordsIn } from '../../../../support/records.ts';
import { until } from '../../../../support/until.ts';

const paths = ['apps/a', 'apps/b', 'apps/c'];
const late = { state: 'late', ready: 0, wanted: 1, progress: { code: 'new-pods-not-ready' } } as const;
const role = { mount: VaultMount.parse('database'), name: RoleName.parse('linkding') };
// The same start and end hour means all day.
const allDay = { from: 0, to: 0, zone: 'UTC' };

function withApps(options = {}) {
  const harness = openHarness(options);
  for (const path of paths) {
    harness.vault.put(path, { token: canary }, { 'chatelaine-locations': 'token=vault-only' }, 1);
    harness.cluster.add(externalSecret(path, [`${path}#token`]));
    harness.cluster.run(workload(path));
  }
  return harness;
}

const versionCounts = (harness) => paths.map((path) => harness.vault.store.entry(path).versions.size);
const repliesOf = (harness) => [...harness.replies.values()].map(wordsOf).join('\n');

/** Runs `action` once, after the first call of a port's method. */
function after(port, method, action) {
  const original = port[method].bind(port);
  port[method] = async (...args) => {
    port[method] = original;
    const result = await original(...args);
    await action();
    return result;
  };
}

describe('a broken app', () => {
  test.each(['rotate apps/*', 'leaked apps'])('stops secret %s, which can then continue', async (line) => {
    const harness = withApps();
    const ready = harness.cluster.rollout;
    harness.cluster.rollout = late;
    const card = await harness.ask(`secret ${line} --confirm`);
    expect(versionCounts(harness)).toEqual([2, 1, 1]);
    expect(shownText(card)).toContain('Wrote v2 of kv/apps/a. Deployment apps/a is not ready');
    expect(shownText(card)).toMatch(
      /Stopped after a problem with apps\/a.*2 secrets still need to be rotated/,
    );

    harness.cluster.rollout = ready;
    harness.cluster.syncs.set('apps/a', {
      state: 'failed',
      reason: { code: 'sync-failed', cause: 'permission-denied' },
    });
    await harness.ask(card.actions[0].command);
    expect(versionCounts(harness)).toEqual([3, 2, 2]);
  });

  test('is named if it may be locked out of its database', async () => {
    const harness = openHarness();
    harness.cluster.add(externalSecret('db/linkding', [], { staticRoles: [role] }));
    harness.cluster.run(workload('db/linkding'));
    harness.cluster.rollout = late;
    const text = shownText(await harness.ask('secret leaked db --confirm'));
    expect(text).toContain('Vault set a new password');
    expect(text).toContain('Deployment db/linkding may now be locked out of the database');
  });
});

test('a delivery that was held back from a later cluster counts as failed', () => {
  const currentWith = (production: object) => ({
    target: 'media/jellyfin',
    mount: 'kv',
    path: 'media/jellyfin',
    before: 1,
    write: { state: 'written', version: 2 },
    properties: [],
    readers: [
      { namespace: 'staging:media', name: 'jellyfin', state: 'skipped' },
      { namespace: 'production:media', name: 'jellyfin', ...production },
    ],
    databaseUsers: [],
    consumers: [],
    syncMs: 1,
    rolloutMs: 1,
  });
  const kind = kindNamed('rotate') as BatchKind;
  const hasFailed = (production: object) => hasFailedDelivery({ kind, state: currentWith(production) });
  expect(hasFailed({ state: 'skipped', isHeldBack: true })).toBe(true);
  expect(hasFailed({ state: 'live' })).toBe(false);
});

describe('scheduled rotation', () => {
  const due = paths.map((path) => ({
    path,
    key: 'token',
    names: [path],
    autoBy: path,
    days: 1,
    last: '',
    due: '',
  }));

  const run = (harness) => startDueRotations(nightContext(harness), due);

  test('stops at a broken app, says what it rotated, and alerts', async () => {
    const harness = withApps({ schedule: { hours: allDay, mention: [mediaPerson] } });
    harness.cluster.rollout = late;
    expect(await run(harness)).toBe('stopped');
    expect(versionCounts(harness)).toEqual([2, 1, 1]);
    expect(harness.messages.at(-1).at(-1)).toMatchObject({
      title: 'Rotated 1 of 3 scheduled values, but 1 couldn’t be verified',
      actions: [{ label: 'Undo apps/a' }],
    });
    expect(repliesOf(harness)).toContain(`@${admin.name} @${mediaPerson.name} Wrote v2 of kv/apps/a`);
  });

  test('finishes the running rotation when the window closes, and starts no other', async () => {
    const schedule = { hours: allDay, mention: [mediaPerson] };
    const harness = withApps({ schedule });
    const hour = new Date().getUTCHours();
    after(harness.vault, 'patch', () => {
      schedule.hours = { from: (hour + 6) % 24, to: (hour + 7) % 24, zone: 'UTC' };
    });
    expect(await run(harness)).toBe('continue');
    expect(harness.cluster.restarted).toEqual(['apps/a']);
    expect(versionCounts(harness)).toEqual([2, 1, 1]);
    expect(shownText(harness.messages.at(-1)!.at(-1)!)).toContain(
      'window has closed. 2 secrets still need to be rotated',
    );
    expect(repliesOf(harness)).toBe('');
  });

  test('starts no batch for another user after one has stopped', async () => {
    const harness = withApps();
    const records = recordsIn(harness.leases);
    const metadataCache = new MetadataCache({ vault: harness.vault, clock: systemClock, records });
    metadataCache.overdue = async () => ({ overdue: due, checked: 3, unreadable: 0 });
    const stop = new AbortController();
    const started = [];
    let checks = 0;
    const loop = runScheduledRotations({
      metadataCache,
      cluster: harness.cluster,
      secretSync: harness.cluster,
      records,
      hours: allDay,
      rotate: async (_due, by) => (started.push(by) === 1 ? 'continue' : 'stopped'),
      role: () => {
        checks += 1;
        return 'leader';
      },
      clock: { ...systemClock, now: () => 0 },
      log: silentLog,
      checkIntervalMs: 5,
    }).run(stop.signal);
    await until('later checks', () => checks > 20);
    stop.abort();
    await loop;
    expect(started).toEqual(['apps/a', 'apps/b']);
  });
});

describe('a freeze', () => {
  test.each(['rotate apps/*', 'leaked apps'])('makes secret %s skip only the frozen secret', async (line) => {
    const harness = withApps();
    await harness.ask('secret freeze apps/a --reason migration');
    const card = await harness.ask(`secret ${line} --confirm`);
    expect(versionCounts(harness)).toEqual([1, 2, 2]);
    expect(harness.cluster.restarted).toEqual(['apps/b', 'apps/c']);
    expect(card.state).toBe('warning');
    expect(shownText(card)).toMatch(/apps\/a: Skipped, because .* frozen/);
  });

  test('of a database password does not block the next one', async () => {
    const harness = openHarness();
    for (const name of ['a', 'b'])
      harness.cluster.add(externalSecret(`db/${name}`, [], { staticRoles: [{ ...role, name }] }));
    await harness.ask('secret freeze db/a --reason migration');
    await harness.ask('secret leaked db --confirm');
    expect([...harness.vault.rotations.keys()]).toEqual(['b']);
  });

  test('after the write prevents the deletion, and the report says what was written', async () => {
    const harness = withApps();
    const freeze = () => harness.ask('secret freeze apps/a --reason migration');
    // Listing the keys of the old versions is the last step before they are deleted.
    after(harness.cluster, 'awaitRollout', () => after(harness.vault, 'versionKeys', freeze));
    const card = await harness.ask('secret leaked apps --confirm');
    expect(harness.vault.store.read('apps/a', 1).data).toEqual({ token: canary });
    expect(versionCounts(harness)).toEqual([2, 1, 1]);
    expect(shownText(card)).toContain('2 secrets still need to be rotated');
    expect(repliesOf(harness)).toContain(
      'apps/a: Wrote v2 of kv/apps/a. The old versions may still be readable.',
    );
    expect(repliesOf(harness)).not.toMatch(/apps\/a: not started/i);
  });
});

test('a new version of one key does not count for the other keys of the path', async () => {
  const harness = withApps();
  const custom = { 'chatelaine-locations': 'token=vault-only,session=vault-only' };
  harness.vault.put('apps/b', { token: canary, session: canary }, custom, 1);
  harness.cluster.add(externalSecret('apps/b', ['apps/b#token', 'apps/b#session']));
  after(harness.vault, 'patch', () => harness.ask('secret rotate apps/b token'));
  expect((await harness.ask('secret rotate apps/* --confirm')).state).toBe('success');
  expect(harness.vault.store.read('apps/b').data.session).not.toBe(canary);
});
