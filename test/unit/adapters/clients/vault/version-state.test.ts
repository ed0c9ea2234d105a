import { expect, onTestFinished, test } from 'vitest';
import { serverTime, versionState } from '../../../../../src/adapters/clients/vault/version-state.ts';
import { hasRead, newestPassword, newestVersion } from '../../../../../src/changes/holders/newest-value.ts';
import { call, jellyfin } from './names.ts';
import { openWorld } from './world.ts';

const noon = Date.parse('2030-01-01T12:00:00Z');

test.each([
  ['', false, { state: 'live' }],
  ['2030-01-01T11:59:59.123456789Z', false, { state: 'deleted', deletedAt: noon - 877 }],
  ['2030-01-01T11:00:00Z', true, { state: 'destroyed', deletedAt: noon - 3_600_000 }],
  ['2030-01-01T13:00:00Z', false, { state: 'live', expiresAt: noon + 3_600_000 }],
  ['2030-01-01T13:00:00Z', true, { state: 'destroyed' }],
  ['soon', false, { state: 'live', expiresAt: 'unknown' }],
])('reads deletion_time "%s" with destroyed=%s', (time, destroyed, expected) => {
  expect(versionState({ deletion_time: time, destroyed }, noon)).toEqual(expected);
});

test.each([
  ['ahead', noon + 7_200_000, '2030-01-01T13:00:00Z', 'live'],
  ['behind', noon - 7_200_000, '2030-01-01T12:00:00.900Z', 'deleted'],
])('uses the Vault clock when the bot clock is %s', (_skew, botTime, time, state) => {
  const now = serverTime({ header: () => new Date(noon).toUTCString() }, { now: () => botTime });
  expect(versionState({ deletion_time: time, destroyed: false }, now).state).toBe(state);
});

test('uses the bot clock when the response has no Date header', () => {
  expect(serverTime({ header: () => undefined }, { now: () => noon })).toBe(noon);
});

test.each([
  ['behind', 600_000, [false, true]],
  ['ahead', -600_000, [false, false]],
])('with Vault’s clock %s, a sync from before a write doesn’t count', async (_way, lagMs, expected) => {
  const world = await openWorld({ vault: { clusterTime: () => Date.now() + lagMs } });
  onTestFinished(() => world.close());
  world.standIn.write(jellyfin, { a: 'x' }, 'somebody');
  const newest = newestVersion(jellyfin, await world.adapter.vault.metadata(jellyfin, call()));
  const syncedIn = (ms: number) => ({
    reads: [{ path: jellyfin }],
    refreshTime: new Date(Date.now() + lagMs + ms).toISOString(),
  });
  expect([-60_000, 60_000].map((ms) => hasRead(syncedIn(ms) as never, newest))).toEqual(expected);
});

test('a static role’s rotation is dated by the cluster’s clock too', async () => {
  const world = await openWorld({ vault: { clusterTime: () => Date.now() + 600_000 } });
  onTestFinished(() => world.close());
  world.standIn.database.create('paperless', 'paperless');
  const role = { mount: 'database', name: 'paperless' };
  const status = await world.adapter.vault.staticRole(role as never, call());
  const lagMs = Date.parse(newestPassword(role as never, status).writtenAt) - Date.parse(status.lastRotation);
  expect(Math.round(lagMs / 60_000)).toBe(10);
});
