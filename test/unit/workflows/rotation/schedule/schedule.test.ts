import { expect, test } from 'vitest';
import { type Clock, systemClock } from '../../../../../src/core/clock.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { KeyName, RoleName, VaultMount, VaultPath } from '../../../../../src/core/names/names.ts';
import { MetadataCache, preferredReader } from '../../../../../src/keys/catalog/metadata-cache.ts';
import { RolePolicies } from '../../../../../src/keys/records/role-policies.ts';
import {
  runScheduledRotations,
  scheduledBatchState,
} from '../../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { admin, openHarness, shownText } from '../../../../support/harness.ts';
import { contentOf, putSigned, recordsIn, signedInFormat } from '../../../../support/records.ts';
import { until } from '../../../engine/world.ts';

test('due secrets are rotated once, in sequence, during the window', async () => {
  const harness = openHarness();
  const days = 24 * 60 * 60_000;
  const card = await harness.ask('secret policy media/jellyfin every 30d --auto');
  expect(shownText(card)).toContain('will be rotated automatically every');
  await harness.ask('secret policy home/paperless every 30d');
  expect((await harness.ask('secret policy media/sonarr --auto')).title).toContain('must be specified');
  const role = { mount: VaultMount.parse('database'), name: RoleName.parse('linkding') };
  for (const name of ['apps/borrowed', 'home/linkding'])
    harness.cluster.add(externalSecret(name, [], { staticRoles: [role] }));
  harness.vault.rotations.set('linkding', '2026-11-01T00:00:00.123456789Z');
  expect((await harness.ask('secret policy home/linkding every 30d --auto')).title).toBe(
    'The database password for home/linkding will be rotated automatically every 30 days',
  );

  let now = Date.parse('2099-01-01T12:00:00Z');
  const clock: Clock = { ...systemClock, now: () => now };
  const stop = new AbortController();
  const rotated: string[] = [];
  let checks = 0;
  const start = (): Promise<void> =>
    runScheduledRotations({
      metadataCache: new MetadataCache({
        vault: harness.vault,
        clock,
        records: recordsIn(harness.leases, { clock }),
      }),
      cluster: harness.cluster,
      secretSync: harness.cluster,
      records: recordsIn(harness.leases, { clock }),
      hours: { from: 2, to: 5, zone: 'UTC' },
      rotate: async (due, by, night) => {
        rotated.push(
          ...due.map((each) => `${night} ${each.key} of ${preferredReader(each)} for ${by}`).toSorted(),
        );
        return 'continue';
      },
      role: () => {
        checks += 1;
        return 'leader';
      },
      clock,
      log: silentLog,
      checkIntervalMs: 5,
    }).run(stop.signal);
  const loops = [start(), start()];
  const aWhile = async (): Promise<void> => {
    const before = checks;
    await until('more checks', () => checks > before + 20);
  };
  await aWhile();
  expect(rotated).toEqual([]);
  const unreadable = putSigned(harness.leases, 'auto-rotations', 'auto-rotations', { night: 'another form' });
  now = Date.parse('2099-01-02T03:00:00Z');
  await aWhile();
  expect(rotated).toEqual([]);
  harness.leases.stored.delete(unreadable.name);
  await until('it is rotated', () => rotated.length > 0);
  await aWhile();
  expect(rotated).toEqual([
    `2099-01-02 api-key of media/jellyfin for ${admin.id}`,
    `2099-01-02 linkding of home/linkding for ${admin.id}`,
  ]);
  now += days;
  await until('the next night', () => rotated.length === 4);
  stop.abort();
  await Promise.all(loops);
});

test('due values and database passwords are rotated as the user who scheduled them', async () => {
  const harness = openHarness();
  const role = { mount: VaultMount.parse('database'), name: RoleName.parse('linkding') };
  harness.cluster.add(externalSecret('home/linkding', [], { staticRoles: [role] }));
  const [key, path] = [KeyName.parse('api-key'), VaultPath.parse('media/jellyfin')];
  const due = [
    { path, key, target: 'media/jellyfin' },
    { role, target: 'home/linkding' },
  ];
  const settings = {
    rotationsPerDay: 5,
    pauseSeconds: 0,
    syncSeconds: 5,
    rolloutSeconds: 5,
    settleSeconds: 0,
    watchSeconds: 0,
  };
  await harness.operations.start({
    id: 'ab12cd34',
    kind: 'rotate-many',
    state: scheduledBatchState(due, { since: new Date().toISOString(), settings }, {}),
    actor: admin,
    requestId: 'ab12cd34',
    replyTo: { surface: 'slack', channel: 'C0PLATFORM' },
    locks: [],
  });
  await until('its end', () => harness.messages.at(-1)?.at(-1)?.state === 'success');
  expect(shownText(harness.messages.at(-1)!.at(-1)!)).toContain('Rotated 2 scheduled values');
  expect(harness.messages.at(-1)!.at(-1)!.lines).toContain(
    'Rotated: api-key in media/jellyfin; the database password for home/linkding.',
  );
  expect(harness.vault.rotations.has('linkding')).toBe(true);
});

test('an unreadable role policy is reported and kept, and affects no other role', async () => {
  const harness = openHarness();
  for (const name of ['linkding', 'mealie']) {
    const role = { mount: VaultMount.parse('database'), name: RoleName.parse(name) };
    harness.cluster.add(externalSecret(`db/${name}`, [], { staticRoles: [role] }));
    harness.vault.rotations.set(name, '2020-01-01T00:00:00Z');
    await harness.ask(`secret policy db/${name} every 30d`);
  }
  const policies = await harness.leases.list({ key: 'chatelaine.dev/role', value: 'role-policy' });
  const original = policies.find((each) => contentOf(each)['target'] === 'db/linkding')!;
  const lease = signedInFormat(3, original, 'role-policy', contentOf(original));
  harness.leases.stored.set(lease.name, lease);

  for (const line of [
    'policy db/linkding every 7d',
    'policy db/linkding --every never',
    'status db/linkding',
  ])
    expect(shownText(await harness.ask(`secret ${line}`))).toContain(lease.name);
  expect(harness.leases.stored.get(lease.name)).toEqual(lease);
  const metadataCache = new MetadataCache({
    vault: harness.vault,
    clock: systemClock,
    records: recordsIn(harness.leases),
  });
  const call = { signal: new AbortController().signal, requestId: 'test' };
  expect(await metadataCache.overdue(harness.cluster.externalSecrets(), call)).toMatchObject({
    overdue: [{ key: 'mealie' }],
    unreadable: 1,
  });
});

test('mounts are rotated in order, and a failure stops the later ones for the night', async () => {
  const records = recordsIn(openHarness().leases);
  const rotated: string[] = [];
  let checks = 0;
  const mount = (instance: string, unreachable: string[] = []) =>
    ({
      instance,
      records,
      metadataCache: {
        overdue: async () => ({ checked: 1, unreadable: 0, overdue: [{ autoBy: admin.id }] }),
      },
      cluster: { health: () => ({ ready: true, unreachable }) },
      secretSync: { externalSecrets: () => [] },
      hours: { from: 0, to: 24, zone: 'UTC' },
      rotate: async () => (rotated.push(instance) === 2 ? 'stopped' : 'continue'),
      role() {
        checks += 1;
        return 'leader';
      },
      clock: { ...systemClock, now: () => 0 },
      log: silentLog,
      checkIntervalMs: 1,
    }) as never;
  const stop = new AbortController();
  const mounts = [mount('dev'), mount('staging'), mount('production')];
  const running = runScheduledRotations(mount('unreachable', ['edge']), ...mounts).run(stop.signal);
  await until('several checks', () => checks > 10);
  stop.abort(new Error('done'));
  await running;
  expect(rotated).toEqual(['dev', 'staging']);
});

test('the policy of a role applies only in its own Vault', async () => {
  const records = recordsIn(openHarness().leases);
  const call = { signal: new AbortController().signal, requestId: 'test' };
  const role = { mount: VaultMount.parse('database'), name: RoleName.parse('app') };
  const [main, staging] = [new RolePolicies(records), new RolePolicies(records, 'staging')];
  await staging.set({ role, target: 'staging:home/app', days: 7, isAuto: true, by: admin }, call);
  await main.remove(role, call);
  expect((await main.list(call))('database/static-creds/app')).toBeUndefined();
  expect((await staging.list(call))('database/static-creds/app')).toMatchObject({ days: 7 });
});
