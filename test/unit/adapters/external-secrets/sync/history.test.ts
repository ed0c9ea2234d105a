import { expect, test } from 'vitest';
import { lastEditOf, withLateSyncs } from '../../../../../src/adapters/external-secrets/sync/history.ts';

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
  const synced = (count: number, uid = 'u'): Parameters<typeof withLateSyncs>[0] => ({
    uid,
    refreshInterval: '1h',
    refreshTime: iso(count),
  });
  const last = [1, 2, 5, 6]
    .map((count) => synced(count))
    .reduce((before, next) => withLateSyncs(next, before));
  expect(last.lateSyncs).toEqual([{ previous: hour(2), at: hour(5) }]);
  expect(withLateSyncs(synced(9, 'other'), last).lateSyncs).toBeUndefined();
});
