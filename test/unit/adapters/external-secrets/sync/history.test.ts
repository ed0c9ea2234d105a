import { expect, test } from 'vitest';
import { lastEditOf, withEarlierSyncs } from '../../../../../src/adapters/external-secrets/sync/history.ts';

const hour = (count: number): number => Date.UTC(2030, 0, 1, count);
const iso = (count: number): string => new Date(hour(count)).toISOString();

test('an edit is dated by the newest manager of the spec', () => {
  const spec = { fieldsV1: { 'f:spec': {} } };
  const managedFields = [
    { ...spec, time: iso(1) },
    { ...spec, time: iso(2) },
    { fieldsV1: {}, time: iso(3) },
  ];
  expect(lastEditOf({ generation: 1, managedFields })).toEqual({});
  expect(lastEditOf({ generation: 2, managedFields })).toEqual({ editedAt: hour(2) });
  expect(lastEditOf({ generation: 2, managedFields: [] })).toEqual({ editedAt: Number.POSITIVE_INFINITY });
});

test('a late sync is remembered until the ExternalSecret is replaced', () => {
  const synced = (count: number, uid = 'u'): Parameters<typeof withEarlierSyncs>[0] => ({
    uid,
    refreshInterval: '1h',
    refreshTime: iso(count),
  });
  const last = [1, 2, 5, 6]
    .map((count) => synced(count))
    .reduce((before, next) => withEarlierSyncs(next, before));
  expect(last.lateSyncs).toEqual([{ previous: hour(2), at: hour(5) }]);
  expect(withEarlierSyncs(synced(9, 'other'), last).lateSyncs).toBeUndefined();
});

test('dates the first sync that it sees, and keeps that date through an outage', () => {
  const created = { uid: 'u', refreshInterval: '1h', ready: { status: 'Unknown' }, syncsSince: 1_000 };
  const readyAt = (at: number) => {
    const since = new Date(at).toISOString();
    return { ...created, refreshTime: since, ready: { status: 'True', since } };
  };
  expect(withEarlierSyncs(readyAt(90_000), withEarlierSyncs(readyAt(9_000), created)).syncsSince).toBe(9_000);
});
