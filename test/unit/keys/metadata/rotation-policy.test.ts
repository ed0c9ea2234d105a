import { describe, expect, test } from 'vitest';
import { KeyName } from '../../../../src/core/names/names.ts';
import type { SecretMetadata } from '../../../../src/core/ports/vault.ts';
import { writtenDatesPatch } from '../../../../src/keys/metadata/dates.ts';
import {
  parseDays,
  readRotationPolicies,
  rotationPolicyPatch,
  scheduledDatesPatch,
} from '../../../../src/keys/metadata/rotation-policy.ts';
import { previewHistory } from '../../../../src/keys/metadata/update.ts';
import { versionRecordPatch } from '../../../../src/keys/metadata/versions.ts';

const name = (text: string): KeyName => KeyName.parse(text);

/** Metadata with one version on the first of each month of 2026. Vault keeps the versions from `oldest` on. */
function metadataOf(custom: Record<string, string | null>, versions = 3, oldest = 1): SecretMetadata {
  const all = Array.from({ length: versions }, (_, index) => ({
    version: index + 1,
    createdTime: `2026-0${index + 1}-01T00:00:00.000Z`,
    state: 'live' as const,
  })).slice(oldest - 1);
  return {
    currentVersion: versions,
    oldestVersion: oldest,
    maxVersions: 10,
    maxVersionsIs: 'default',
    casRequired: false,
    updatedTime: '',
    versions: all,
    custom: Object.fromEntries(Object.entries(custom).filter(([, text]) => text !== null)) as Record<
      string,
      string
    >,
  };
}

describe('a rotation policy', () => {
  test.each([
    ['90d', 90],
    ['12w', 84],
    ['3650d', 3650],
    ['3651d', undefined],
    ['0d', undefined],
    ['never', undefined],
    ['-1d', undefined],
    ['90', undefined],
    ['1e3d', undefined],
    ['٣d', undefined],
  ])('%j is %j days', (text, days) => {
    expect(parseDays(text)).toBe(days);
  });

  test('with an unknown field is a reminder, and is not rotated automatically', () => {
    const [policy] = readRotationPolicies(metadataOf({ 'chatelaine-every': 'key=90d|U0ADMIN|paused' }));
    expect([policy?.days, policy?.autoBy]).toEqual([90, undefined]);
  });

  test('of a whole secret from an earlier release counts from the current version, whoever wrote it', () => {
    const custom = { 'chatelaine-every': '*=90d' };
    expect(readRotationPolicies(metadataOf(custom), [name('api-key')])).toMatchObject([
      { days: 90, last: '2026-03-01T00:00:00.000Z', due: '2026-05-30T00:00:00.000Z' },
    ]);
    const recorded = versionRecordPatch(
      { custom: {} },
      { version: 3, actor: 'U1', operation: 'op', at: '2026-03-02T00:00:00Z' },
    );
    expect(readRotationPolicies(metadataOf({ ...custom, ...recorded }))[0]).toMatchObject({
      by: 'U1',
      last: '2026-03-02T00:00:00Z',
    });
  });

  test('of a key counts from its own rotation, not from those of other keys', () => {
    const custom = {
      ...rotationPolicyPatch(metadataOf({}), [name('api-key')], 30),
      ...writtenDatesPatch(metadataOf({}), [name('api-key')], {
        version: 2,
        actor: 'U1',
        at: '2026-02-01T00:00:00Z',
      }),
    };
    expect(readRotationPolicies(metadataOf(custom))).toEqual([
      {
        key: 'api-key',
        days: 30,
        last: '2026-02-01T00:00:00Z',
        by: 'U1',
        due: '2026-03-03T00:00:00.000Z',
      },
    ]);
  });

  test('of a key without a recorded rotation counts from the newest version that the bot didn’t write', () => {
    const every = rotationPolicyPatch(metadataOf({}, 0), [name('api-key')], 30);
    const ours = versionRecordPatch(
      { custom: {} },
      { version: 3, actor: 'U1', operation: 'op', at: '2026-03-01T00:00:00Z' },
    );
    expect(readRotationPolicies(metadataOf({ ...every, ...ours }))[0]?.last).toBe('2026-02-01T00:00:00.000Z');
    expect(readRotationPolicies(metadataOf({ ...every, ...ours }, 0))).toEqual([]);
  });

  test('of a key is not postponed by rotations of another key, although Vault drops old versions', () => {
    const rotateSibling = (custom: Record<string, string | null>, version: number) => {
      const metadata = metadataOf(custom, version, version - 1);
      const record = {
        version,
        actor: 'U1',
        operation: `op-${version}`,
        at: `2026-0${version}-01T00:00:00Z`,
      };
      const patch = {
        ...versionRecordPatch(metadata, record),
        ...writtenDatesPatch(
          previewHistory(metadata, scheduledDatesPatch(metadata, version - 1)),
          [name('sibling')],
          record,
        ),
      };
      return { ...custom, ...patch };
    };
    const setNow = rotationPolicyPatch(metadataOf({}, 1), [name('api-key')], 30);
    // An older release stored the policy without a rotation date.
    const setBefore = { 'chatelaine-every': 'api-key=30d' };
    for (const policy of [setNow, setBefore]) {
      const custom = [2, 3, 4, 5, 6].reduce(rotateSibling, policy);
      expect(readRotationPolicies(metadataOf(custom, 6, 5))).toMatchObject([
        { key: 'api-key', last: '2026-01-01T00:00:00.000Z' },
      ]);
      const byHand = readRotationPolicies(metadataOf(custom, 7, 6));
      expect(byHand).toMatchObject([{ last: '2026-07-01T00:00:00.000Z' }]);
    }
  });

  test('can be removed without affecting others', () => {
    const both = rotationPolicyPatch(
      metadataOf(rotationPolicyPatch(metadataOf({}), [], 90)),
      [name('a'), name('b')],
      30,
    );
    const one = rotationPolicyPatch(metadataOf(both), [name('a')], undefined);
    expect(readRotationPolicies(metadataOf(one)).map(({ key }) => key)).toEqual([undefined, 'b']);
  });

  test.each([['x=90'], ['a=soon,*=-1d'], ['='], ['*']])('ignores hand-written %j', (text) => {
    expect(readRotationPolicies(metadataOf({ 'chatelaine-every': text }))).toEqual([]);
  });

  test('with an invalid time is ignored', () => {
    const custom = { 'chatelaine-every': 'a=1d', 'chatelaine-rotated': 'a=yesterday|U1' };
    expect(readRotationPolicies(metadataOf(custom))[0]?.last).toBe('2026-03-01T00:00:00.000Z');
  });
});
