import { expect, test } from 'vitest';
import { isBrokenFromOutside, wayBackOfApp, wayBackOfSync } from '../../../../src/keys/state/way-back.ts';

const path = 'apps/web';
const now = Date.parse('2026-06-02T00:00:00Z');

/** Version n was written at n o'clock. */
function used(custom = {}, states = ['live', 'live', 'live']) {
  const versions = states.map((state, index) => ({
    version: index + 1,
    state,
    createdTime: `2026-06-01T0${index + 1}:00:00Z`,
  }));
  return { path, metadata: { custom, versions, currentVersion: states.length } };
}

const syncedV1 = { refreshTime: '2026-06-01T01:30:00Z' };

test('a failing sync goes back to the version of its last success', () => {
  expect(wayBackOfSync(syncedV1, [used()], now)).toEqual({ path, broke: 'sync', version: 1 });
});

test.each([
  ['it has synced the newest version', { refreshTime: '2026-06-01T04:00:00Z' }, [used()]],
  ['it has never synced', {}, [used()]],
  ['its spec has changed too', { ...syncedV1, secretHolds: 'earlier-spec' }, [used()]],
  ['the newest version was deleted', syncedV1, [used({}, ['live', 'deleted'])]],
  ['two of its paths have changed', syncedV1, [used(), used()]],
])('no write is blamed for a failing sync if %s', (_, reader, paths) => {
  expect(wayBackOfSync(reader, paths, now)).toBeUndefined();
});

test('without a record, no version is named for an app', () => {
  expect(wayBackOfApp(used(), now)).toEqual({ path, broke: 'app' });
});

test('a version that already lacked the key isn’t named, whatever the record says', () => {
  expect(wayBackOfApp(used({ 'chatelaine-healthy': 'v2' }), now, 1).version).toBeUndefined();
});

test.each([
  ['leaked', { 'chatelaine-leaked': 'v1' }, undefined],
  ['dead', { 'chatelaine-values': 'token=1-1|replacedIn:2|revoked:2026-06-01' }, undefined],
  ['unreadable', {}, ['destroyed', 'live']],
])('a version that is %s is named with that obstacle', (obstacle, custom, states) => {
  const found = wayBackOfApp(used({ 'chatelaine-proven': 'v1', ...custom }, states), now);
  expect(found).toMatchObject({ version: 1, obstacle });
});

test.each([
  ['is the newest', 3, {}, true],
  ['has since been verified', 3, { 'chatelaine-proven': 'v3' }, false],
  ['has since been corrected in Vault', 2, {}, false],
])('a failed version that %s', (_, version, custom, isOpen) => {
  const { metadata } = used({ 'chatelaine-changes': `v${version}=outcome=failing`, ...custom });
  expect(isBrokenFromOutside(metadata)).toBe(isOpen);
});
