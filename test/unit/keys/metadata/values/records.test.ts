import { expect, test } from 'vitest';
import { KeyName } from '../../../../../src/core/names/names.ts';
import type { SecretMetadata } from '../../../../../src/core/ports/vault.ts';
import { historyOf } from '../../../../../src/keys/metadata/history.ts';
import { expiryPatch } from '../../../../../src/keys/metadata/values/expiry.ts';
import { mayBeRestoredIn } from '../../../../../src/keys/metadata/values/hazards.ts';
import {
  mayBeBack,
  readValueRecords,
  restorableUntil,
  withCurrentFacts,
} from '../../../../../src/keys/metadata/values/records.ts';
import { readRenewalLink } from '../../../../../src/keys/metadata/values/renewal-links.ts';
import { writtenValuesPatch } from '../../../../../src/keys/metadata/values/writes.ts';
import { findObstacleInVault } from '../../../../../src/workflows/rollback/conditions.ts';

const token = KeyName.parse('token');
const values = (text: string) => ({ 'chatelaine-values': text });
const at = '2030-01-01T00:00:00Z';
const wrote = (key: string) => ({
  'chatelaine-versions': `v8=U1|abc|${at}`,
  'chatelaine-rotated': `${key}=${at}|U1`,
});

test.each([
  ['an earlier release wrote another key', wrote('other'), '2030-03-01'],
  ['an earlier release wrote the key', wrote('token'), undefined],
  ['someone else wrote a version', {}, undefined],
])('the expiry date after %s', (_what, more, expected) => {
  const custom = { ...values('token=1-7|expires:2030-03-01'), ...more };
  expect(historyOf({ custom, currentVersion: 8, versions: [] }).value(token).expires).toBe(expected);
});

test('a new date keeps a leak, unknown fields and damaged entries', () => {
  const custom = values(`token=1-7|leaked:${at}|later:1,damaged`);
  expect(expiryPatch({ custom, currentVersion: 8 }, [token], '2030-03-01')).toEqual(
    values(`token=1-7|leaked:${at}|later:1,token=8-8|expires:2030-03-01,damaged`),
  );
});

test('a write is recorded only once', () => {
  expect(
    writtenValuesPatch({ custom: wrote('token') }, { version: 8, keys: [token], issued: [token] }),
  ).toEqual({});
});

test('a removed token stays replaced after an undo to a version without it', () => {
  const write = { version: 3, keys: [token], issued: [token], removedTokens: [{ key: token, version: 1 }] };
  const custom = writtenValuesPatch({ custom: {} }, write);
  expect(custom).toEqual(values('token=1-1|replacedIn:2,token=2-2|replacedIn:3|revoke:no'));
  expect(writtenValuesPatch({ custom }, { version: 4, keys: [token], restores: 2 })).toEqual(
    values('token=1-1|replacedIn:2,token=2-2+4-4'),
  );
});

test('old records are dropped, unless their values still have to be revoked', () => {
  const custom = {
    ...values('token=1-1|replacedIn:2|revoked:2030-01-01,token=2-2|replacedIn:3'),
    'chatelaine-proven': 'v39',
  };
  expect(writtenValuesPatch({ custom }, { version: 40, keys: [] })).toEqual(values('token=2-2|replacedIn:3'));
});

test.each([
  [7, `token=5-7+9-9|leaked:${at}`],
  [2, `token=5-7|leaked:${at}|replacedIn:8,token=9-9|leaked:${at}`],
])('restoring v%i brings a leak back', (restores, expected) => {
  const custom = { ...values(`token=5-7|leaked:${at}|replacedIn:8`), 'chatelaine-leaked': 'v7' };
  expect(writtenValuesPatch({ custom }, { version: 9, keys: [token], restores })).toEqual(values(expected));
});

test.each([
  ['may bring a leak back if its keys aren’t on record', '?', undefined],
  ['replaces the leaked value otherwise', 'U1', 4],
])('restoring a version between two with a leaked value %s', (_what, actor, replacedIn) => {
  const custom = {
    ...values(`token=1-1+3-3|leaked:${at}`),
    'chatelaine-versions': `v2=${actor}|abc|${at},v3=U1|abd|${at}`,
  };
  const patch = writtenValuesPatch({ custom }, { version: 4, keys: [token], restores: 2 });
  expect(readValueRecords({ custom: patch }).map((each) => each.replacedIn)).toEqual([replacedIn]);
});

test.each([
  ['token=1-7|replacedIn:8|revoked:2030-01-01', 'revoked'],
  ['token=1-7|replacedIn:8|expires:2030-01-01', 'expired'],
  ['token=1-7|replacedIn:8|expires:2030-01-02', undefined],
  ['unchanged=1-8|expires:2030-01-01', undefined],
])('with %s, the obstacle to an automatic rollback is %s', (text, expected) => {
  const metadata = { custom: values(text), currentVersion: 8, versions: [{ version: 7, state: 'live' }] };
  expect(
    findObstacleInVault(
      metadata as unknown as SecretMetadata,
      { version: 8, keys: [token] },
      7,
      Date.parse(at),
    ),
  ).toBe(expected);
});

test.each([
  ['https://vendor.example/tokens?a=b', 'vendor.example'],
  ['https://bücher.example/', 'xn--bcher-kva.example'],
  ['https://vendor.example@other.example/', undefined],
  [`https://vendor.example.${'a'.repeat(60)}.example/`, undefined],
  ['http://vendor.example/', undefined],
])('the renewal link %s is shown as %s', (url, host) => {
  expect(readRenewalLink({ custom: { 'chatelaine-renew': `token=${url}` } }, token)?.host).toBe(host);
});

test('a restored value shares the leak of a later one', () => {
  const custom = {
    ...values(`token=1-1|replacedIn:2,token=2-2|leaked:${at}|replacedIn:3`),
    'chatelaine-leaked': 'v2',
  };
  expect(
    writtenValuesPatch({ custom }, { version: 4, keys: [token], restores: 1 })['chatelaine-values'],
  ).toContain(`token=1-1+4-4|leaked:${at}`);
});

test('a second leak after a write by someone else keeps the first', () => {
  const metadata = { custom: values(`token=1-1|leaked:${at}`), currentVersion: 2 };
  expect(withCurrentFacts(metadata, [token], { leaked: at }).map(({ leaked }) => leaked)).toEqual([at, at]);
});

test.each([
  ['?', true],
  ['U1', false],
])('after an earlier release’s write by %s, a replaced value may be back: %s', (actor, expected) => {
  const metadata = { custom: { 'chatelaine-versions': `v3=${actor}|abc|${at}` }, currentVersion: 3 };
  expect(mayBeBack(metadata, { key: token, first: 1, last: 1, earlier: [], replacedIn: 2 })).toBe(expected);
});

test.each([
  ['action=set&keyCount=1&isConfirmed=1&keys=token', false],
  ['action=set&keyCount=1&keys=token', true],
  ['action=set&keyCount=1&isConfirmed=1&keys=other', true],
  ['action=undo&keyCount=1&keys=token&restores=3', true],
])('after someone else’s write and a pasted command (%s), a leak may be back: %s', (change, expected) => {
  const custom = { 'chatelaine-versions': `v4=?|abc|${at}`, 'chatelaine-changes': `v4=${change}` };
  const versions = [1, 2, 3, 4].map((version) => ({ version, state: 'live' as const, createdTime: at }));
  const metadata = { custom, currentVersion: 4, versions };
  const record = { key: token, first: 1, last: 1, earlier: [], leaked: at, replacedIn: 2 };
  expect(mayBeBack(metadata, record)).toBe(expected);
  expect([3, 4].map((version) => mayBeRestoredIn(metadata, record, version))).toEqual([true, expected]);
});

test('a leak that is reported between a write and its record stays with the new value', () => {
  const custom = values(`token=1-8|leaked:${at}`);
  expect(writtenValuesPatch({ custom }, { version: 8, keys: [token] })).toEqual(custom);
});

const pending = { 'chatelaine-leaked': 'v1', 'chatelaine-leaked-moved': 'v1::delete' };
const leakedFirst = values(`token=1-1|leaked:${at}|replacedIn:2|revoke:no`);
const day = (number) => Date.UTC(2030, 0, number);

test.each([
  ['is readable', {}, { state: 'live' }, 5],
  ['was deleted by an earlier release', {}, { state: 'deleted', deletedAt: day(4) }, 0],
  ['was deleted after v3', pending, { state: 'deleted', deletedAt: day(3) + 1 }, 3],
  ['was destroyed at some time', pending, { state: 'destroyed' }, 5],
  ['was dropped when Vault got v4', pending, undefined, 4],
  [
    'is readable, but revoked',
    values(`token=1-1|leaked:${at}|replacedIn:2|revoked:2030-01-01`),
    { state: 'live' },
    0,
  ],
])('a rollback to a leaked version that %s', (_what, more, first, newest) => {
  const versions = (first ? [1, 2, 3, 4, 5] : [3, 4, 5]).map((version) => ({
    version,
    createdTime: new Date(day(version)).toISOString(),
    ...(version === 1 ? first : { state: 'live' }),
  }));
  const metadata = { custom: { ...leakedFirst, ...more }, currentVersion: 5, versions };
  expect(restorableUntil(metadata, readValueRecords(metadata)[0])).toBe(newest);
});

test('the record of an old leak is kept while someone else may have restored its value', () => {
  const custom = { ...leakedFirst, ...pending, 'chatelaine-proven': 'v39' };
  expect(writtenValuesPatch({ custom }, { version: 40, keys: [] })).toEqual(leakedFirst);
});
