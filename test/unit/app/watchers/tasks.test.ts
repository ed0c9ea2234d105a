/** The schedule rotates on behalf of a user only while that user is a member of the workspace. */

import { expect, onTestFinished, test } from 'vitest';
import { startConfiguredWatch } from '../../../../src/app/watchers/tasks.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { lastScheduledRun } from '../../../../src/workflows/rotation/schedule/schedule.ts';
import { fastClock } from '../../../support/fast-clock.ts';
import { admin, keepingSurface, nightContext, openHarness, shownText } from '../../../support/harness.ts';
import { recordsIn } from '../../../support/records.ts';
import { until, untilPasses } from '../../../support/until.ts';

/** Starts the watchers with one overdue key that `admin` scheduled. Resolves when the night's result is posted. */
async function runNight(checkMember, harness = openHarness()) {
  harness.vault.put(
    'media/jellyfin',
    { 'api-key': 'old' },
    {
      'chatelaine-locations': 'api-key=vault-only',
      'chatelaine-every': `api-key=30d|${admin.id}`,
      'chatelaine-rotated': 'api-key=2020-01-01T00:00:00Z|U1',
    },
  );
  const clock = fastClock(200);
  const configuration = {
    operations: { leaseSeconds: 3600 },
    groups: {},
    limits: {
      rotationsPerDay: 5,
      pauseSeconds: 0,
      syncSeconds: 5,
      rolloutSeconds: 5,
      settleSeconds: 0,
      watchSeconds: 0,
    },
    alerts: {
      channel: 'C0PLATFORM',
      mention: [],
      reminders: { day: 'monday', hour: 9, zone: 'UTC' },
      autoRotation: { from: 0, to: 24 },
      pollSeconds: 10,
      calmSeconds: 3600,
      failingSeconds: 3600,
    },
  };
  const surface = keepingSurface(harness);
  const watch = startConfiguredWatch(
    { loaded: { configuration }, clock, log: silentLog } as never,
    {
      operations: harness.operations,
      records: recordsIn(harness.leases, { clock }),
      freezes: harness.freezes,
      vault: { vault: harness.vault },
      kubernetes: { cluster: harness.cluster, secretSync: harness.cluster },
      home: harness.view,
      owner: 'test',
      connections: { productOf: () => undefined },
    } as never,
    {
      slack: { checkMember, checkConnections: async () => {} },
      alertmanagers: [],
      threads: surface,
      cards: surface,
      refreshHomes: async () => {},
    },
  );
  onTestFinished(() => watch.close());
  const result = await untilPasses(
    () =>
      harness.messages
        .flatMap((message) => message.slice(-1))
        .find((card) => card.state === 'success' || shownText(card).includes('full members')) ??
      expect.fail('no result yet'),
    20_000,
  );
  return { state: result.state, writes: harness.vault.writes };
}

test('the schedule of a member rotates the overdue key', async () => {
  const { state, writes } = await runNight(async () => admin);
  expect(state).toBe('success');
  expect(writes).not.toEqual([]);
});

test('the schedule of a deactivated user rotates nothing, and posts the reason once', async () => {
  const wrong = 'only full members can use Chatelaine';
  const harness = openHarness();
  const { records, call } = nightContext(harness);
  const claims = records.of(lastScheduledRun);
  let nights = 0;
  const night = await runNight(async () => {
    nights += 1;
    // Without its claim, the night runs again.
    await claims.save(await claims.get(call), '2020-01-01', call);
    throw new ChatelaineError({
      code: 'not-permitted',
      activity: 'checking',
      problem: wrong,
      state: '',
      next: '',
    });
  }, harness);
  await until('three nights have passed', () => nights >= 3);
  expect(harness.messages.flat().filter((card) => shownText(card).includes('full members'))).toHaveLength(1);
  expect(night).toEqual({ state: 'failure', writes: [] });
});
