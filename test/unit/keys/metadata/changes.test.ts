import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KeyName } from '../../../../src/core/names/names.ts';
import { changePatch, isHistoryFull, readChanges } from '../../../../src/keys/metadata/changes.ts';
import { verifiedVersionPatch } from '../../../../src/keys/metadata/versions.ts';

const keys = Array.from({ length: 40 }, (_, index) => KeyName.parse(`key-${index}`));

/** Writes and verifies a version for each reason, in a path that keeps ten versions. */
function written(reasons: string[], otherEntries = 0) {
  let custom = Object.fromEntries(Array.from({ length: otherEntries }, (_, index) => [`k${index}`, 'x']));
  let versions = [];
  for (const [index, reason] of reasons.entries()) {
    const version = index + 1;
    versions = [...versions, { version }].slice(-10);
    const patch = changePatch({ custom, versions }, version, { action: 'rotate', keys, reason });
    const all = { ...custom, ...patch, ...verifiedVersionPatch(version) };
    custom = Object.fromEntries(Object.entries(all).filter(([, value]) => value !== null));
  }
  return { custom, versions };
}

test('keeps the outcome of each version that Vault still lists', () => {
  const metadata = written(Array(12).fill('due'));
  const changes = readChanges(metadata);
  expect([...changes.keys()]).toEqual([3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
  expect(changes.get(3)).toMatchObject({ outcome: 'verified', reason: 'due', keyCount: 40 });
  expect(isHistoryFull(metadata)).toBe(false);
});

test('stays within Vault’s limits for any reason, and keeps the newest change', async () => {
  const reason = fc.string({ unit: 'binary', minLength: 1, maxLength: 150, size: 'max' });
  await fc.assert(
    fc.property(fc.array(reason, { minLength: 1, maxLength: 10 }), (reasons) => {
      const metadata = written(reasons);
      const changes = readChanges(metadata);
      expect(Object.keys(metadata.custom).length).toBeLessThanOrEqual(7);
      for (const value of Object.values(metadata.custom)) expect(value).toMatch(/^[!-~]{1,512}$/);
      expect(reasons.at(-1)).toContain(changes.get(reasons.length)!.reason!.replace(/…$/, ''));
      expect(isHistoryFull(metadata)).toBe(changes.size < reasons.length);
    }),
    { numRuns: 30 },
  );
});

test('leaves the last entries of the metadata to other features', () => {
  const metadata = written(['due'], 52);
  expect(readChanges(metadata).size).toBe(0);
  expect(isHistoryFull(metadata)).toBe(true);
});

test('a first version never follows a leak, whatever an earlier release recorded', () => {
  const entry = 'action=create&keyCount=1&isAfterLeak=1';
  const changes = readChanges({ custom: { 'chatelaine-changes': `v1=${entry},v2=${entry}` } });
  expect([...changes.values()].map(({ isAfterLeak }) => isAfterLeak)).toEqual([undefined, true]);
});
