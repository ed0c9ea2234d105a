import { describe, expect, test } from 'vitest';
import {
  maxVersionRecords,
  readVerifiedVersion,
  readVersionRecords,
  readWriteTimes,
  type VersionRecord,
  verifiedVersionPatch,
  versionRecordPatch,
} from '../../../../src/keys/metadata/versions.ts';
import { expectKept, merge } from './merge-metadata.ts';

describe('the version history', () => {
  function record(version: number, actor = 'U024BE7LH'): VersionRecord {
    return { version, actor, operation: '7f3a9c00', at: '2026-11-24T14:02:00Z' };
  }

  test('is read newest first, and recording a version again changes nothing', () => {
    let custom: Record<string, string> = {};
    for (const version of [3, 1, 2, 2])
      custom = merge(custom, versionRecordPatch({ custom }, record(version)));
    expect(readVersionRecords({ custom })).toEqual([record(3), record(2), record(1)]);
  });

  test('drops the oldest entries, but keeps enough for the daily rotation limit', () => {
    let custom: Record<string, string> = {};
    for (let version = 1; version <= maxVersionRecords + 5; version += 1) {
      custom = merge(custom, versionRecordPatch({ custom }, record(version)));
    }
    const versions = readVersionRecords({ custom }).map(({ version }) => version);
    expect(versions).toHaveLength(maxVersionRecords);
    expect(versions[0]).toBe(maxVersionRecords + 5);
    expect(versions.at(-1)).toBe(6);
    expectKept(custom);
    expect(Object.keys(custom).length).toBeLessThan(10);
  });

  test('keeps records that it can’t read, and their unknown fields', () => {
    const stored = 'v2=U1|op|2026-11-24T14:02:00Z|more,v1=other-format';
    expect(versionRecordPatch({ custom: { 'chatelaine-versions': stored } }, record(3))).toEqual({
      'chatelaine-versions': `v3=U024BE7LH|7f3a9c00|2026-11-24T14:02:00Z,${stored}`,
    });
  });

  test.each([
    ['v2=other-format', [2]],
    ['v2=U1|op|yesterday', [2]],
    ['damaged', [2, 1]],
  ])('counts the unreadable record %s towards the rate limit, by Vault’s timestamp', (stored, counted) => {
    const at = '2026-11-24T14:02:00Z';
    const versions = [1, 2].map((version) => ({ version, createdTime: at, state: 'live' as const }));
    expect(readWriteTimes({ custom: { 'chatelaine-versions': stored }, versions })).toEqual(
      counted.map((version) => ({ version, at })),
    );
  });

  test('an actor can’t forge an entry', () => {
    const custom = merge({}, versionRecordPatch({ custom: {} }, record(4, 'x,v9=admin|op|2026')));
    expect(readVersionRecords({ custom }).map(({ version }) => version)).toEqual([4]);
    expect(readVersionRecords({ custom })[0]?.actor).toBe('x_v9_admin_op_2026');
  });

  test.each(['v=U1|op|at', 'v1=U1', 'w1=U1|op|at', 'v12345678901=U1|op|at'])('%j is left out', (text) => {
    expect(readVersionRecords({ custom: { 'chatelaine-versions': text } })).toEqual([]);
  });

  test('returns the last verified version, if there is one', () => {
    expect(readVerifiedVersion({ custom: verifiedVersionPatch(8) })).toBe(8);
    expect(readVerifiedVersion({ custom: {} })).toBeUndefined();
    expect(readVerifiedVersion({ custom: { 'chatelaine-proven': 'v8; DROP' } })).toBeUndefined();
  });
});

test('the author of a version is never replaced by that of another operation', () => {
  const at = '2026-12-01T10:00:00Z';
  const custom = merge(
    {},
    versionRecordPatch({ custom: {} }, { version: 8, actor: 'U1', operation: 'rotation', at }),
  );
  expect(versionRecordPatch({ custom }, { version: 8, actor: '?', operation: 'by-hand', at })).toEqual({});
});
