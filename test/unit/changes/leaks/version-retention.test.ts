import { expect, test } from 'vitest';
import { decideRetention, type RetentionFacts } from '../../../../src/changes/leaks/version-retention.ts';
import { VaultPath } from '../../../../src/core/names/names.ts';
import type { SyncedSecret } from '../../../../src/core/ports/secret-sync.ts';
import type { SecretVersion } from '../../../../src/core/ports/vault.ts';
import { externalSecret, objectName, reads, workload } from '../../../support/fake-cluster.ts';
import { container, pod } from '../../../support/pods.ts';

const path = VaultPath.parse('shop/web');
const web = externalSecret('shop/web', ['shop/web#token']);
const live = (version: number): SecretVersion => ({
  version,
  createdTime: `2030-01-0${version}T00:00:00Z`,
  state: 'live',
});
const currentKeys = [['token'], ['license'], ['smtp', 'user']];

/** Someone dropped `salt` and `smtp.password` in v2. The bot rotated `token` in v3. */
const facts: RetentionFacts = {
  path,
  metadata: { currentVersion: 3, versions: [1, 2, 3].map(live), custom: {} },
  consumers: [],
  restarted: [],
  others: [],
  written: 3,
  rotated: ['token'],
  keys: new Map([
    [1, [...currentKeys, ['salt'], ['smtp', 'password']]],
    [2, currentKeys],
    [3, currentKeys],
  ]),
  isClusterVisible: true,
  readers: [web],
  verified: [web],
  otherReaders: [],
};

/** What happens to v1 and v2. */
function outcome(change: Partial<RetentionFacts>): readonly string[] {
  const { deletable, kept } = decideRetention({ ...facts, ...change });
  return [1, 2].map((version) =>
    deletable.includes(version)
      ? 'delete'
      : (kept.find((each) => each.version === version)?.reason.code ?? 'untouched'),
  );
}

function reader(what: string, more: Partial<SyncedSecret> = {}): SyncedSecret {
  return externalSecret('shop/other', [what], { refreshTime: '2030-01-02T12:00:00Z', ...more });
}

const extractWith = (takes: readonly string[], settled = true): SyncedSecret =>
  reader('shop/web', { template: { takes, settled } });

const pinned = (what: string, version: string): SyncedSecret =>
  reader(what, { reads: [{ ...reads(what), version }] });

test.each([
  ['names a dropped key', reader('shop/web#salt'), 'key-in-use'],
  ['names a dropped nested key', reader('shop/web#smtp.password'), 'key-in-use'],
  ['names an object that lost a key', reader('shop/web#smtp'), 'key-maybe-in-use'],
  ['names a JSON field in a dropped key', reader('shop/web#salt.value'), 'key-in-use'],
  ['names a nested key that still exists', reader('shop/web#smtp.user'), 'delete'],
  ['extracts the whole path', reader('shop/web'), 'key-maybe-in-use'],
  ['finds the path', reader('find:shop'), 'key-maybe-in-use'],
  ['searches the whole mount', reader('shop/web', { reads: [] }), 'key-maybe-in-use'],
  ['uses a dropped key in a template', extractWith(['token', 'salt']), 'key-maybe-in-use'],
  ['uses only current keys in a template', extractWith(['token']), 'delete'],
  ['has a template that is not applied yet', extractWith(['token'], false), 'key-maybe-in-use'],
  ['pins v1', pinned('shop/web#license', '1'), 'pinned'],
  ['pins the new version', pinned('shop/web', '3'), 'delete'],
])('decides about v1 when a verified reader %s', (_what, other, expected) => {
  expect(outcome({ readers: [web, other], verified: [web, other] })).toEqual([expected, 'delete']);
});

test.each([
  ['has synced since v2', reader('shop/web#license'), ['delete', 'delete']],
  [
    'last synced v1',
    reader('shop/web#license', { refreshTime: '2030-01-01T12:00:00Z' }),
    ['not-synced', 'delete'],
  ],
  ['has no sync time', reader('shop/web#license', { refreshTime: undefined }), ['not-synced', 'delete']],
  [
    'never updates its Secret',
    reader('shop/web#license', { updateBlocker: { code: 'immutable' } }),
    ['not-synced', 'delete'],
  ],
  ['reads the rotated key', reader('shop/web#token'), ['not-synced', 'not-synced']],
  [
    'pins something other than a number',
    pinned('shop/web#license', 'latest'),
    ['pin-unknown', 'pin-unknown'],
  ],
])('decides when an unverified reader %s', (_what, other, expected) => {
  expect(outcome({ readers: [web, other] })).toEqual(expected);
});

test.each([
  ['has reached its Secret and its pod', 1, '2030-01-02T13:00:00Z', 'delete'],
  ['hasn’t synced', 3, undefined, 'not-synced'],
  ['is newer than its pod', 2, '2030-01-01T12:00:00Z', 'not-synced'],
])('a reader overrides the rotated key from a path that %s', (_what, day, startedAt, expected) => {
  const other = reader('shop/web#token');
  const references = [{ secret: other.targetSecret, readAt: 'container-start' }] as const;
  const pods = startedAt
    ? [pod({ containers: [container({ references, runningSince: Date.parse(startedAt) })] })]
    : [];
  const consumers = [{ reader: other, workload: workload('shop/other'), pods }];
  const overriding = [{ ...objectName('shop/other'), by: live(day) }];
  expect(outcome({ readers: [web, other], consumers, overriding })[1]).toBe(expected);
});

test('keeps a dropped key that a template may use under a converted name', () => {
  const other = extractWith(['api_key']);
  const keys = new Map([...facts.keys, [1, [['api key']]]]);
  expect(outcome({ keys, readers: [other], verified: [other] })).toEqual(['key-maybe-in-use', 'delete']);
});

const deleted = (version: number): SecretVersion => ({ ...live(version), state: 'deleted' });

test.each<[string, Partial<RetentionFacts>]>([
  ['cluster-not-visible', { isClusterVisible: false }],
  [
    'other-holder',
    {
      others: [
        {
          kind: 'Secret',
          name: 'copy',
          state: 'unverifiable',
          reason: { code: 'stored-text', text: 'It is a copy.' },
        },
      ],
    },
  ],
  ['no-readers', { readers: [] }],
  ['other-store', { otherReaders: [objectName('shop/elsewhere')] }],
  ['superseded', { metadata: { currentVersion: 4, versions: [1, 2, 3, 4].map(live), custom: {} } }],
  ['superseded', { metadata: { currentVersion: 3, versions: [live(1), live(2), deleted(3)], custom: {} } }],
  ['keys-unknown', { keys: new Map([[3, currentKeys]]) }],
  ['keys-unknown', { keys: new Map([...facts.keys].slice(0, 2)) }],
])('keeps every old version: %s', (code, change) => {
  expect(outcome(change)).toEqual([code, code]);
});

test('deletes only live versions older than the written one', () => {
  const metadata = { currentVersion: 3, versions: [deleted(1), live(2), live(3)], custom: {} };
  expect(decideRetention({ ...facts, metadata })).toEqual({ deletable: [2], kept: [] });
});

test.each([
  ['started before the next version was written', '2030-01-01T12:00:00Z', 'not-restarted'],
  ['has pods that can’t be listed', undefined, 'not-restarted'],
  ['started long after the next version was written', '2030-01-02T12:00:00Z', 'delete'],
])('a workload that uses a key that wasn’t rotated, and %s', (_when, startedAt, expected) => {
  const other = reader('shop/web#license');
  const references = [{ secret: other.targetSecret, readAt: 'container-start' }] as const;
  const pods =
    startedAt === undefined
      ? ({ code: 'pods-unreadable', error: 'forbidden' } as const)
      : [pod({ containers: [container({ references, runningSince: Date.parse(startedAt) })] })];
  const consumers = [{ reader: other, workload: workload('shop/other'), pods }];
  expect(outcome({ readers: [web, other], consumers })).toEqual([expected, 'delete']);
});
