import { expect, test } from 'vitest';
import { changePatch } from '../../../../src/keys/metadata/changes.ts';
import { hasPlaceholder } from '../../../../src/keys/metadata/placeholders.ts';
import { versionRecordPatch } from '../../../../src/keys/metadata/versions.ts';

test.each([
  [1, true],
  [2, false],
])('after v2 replaced a placeholder, a copy of v%i has it: %s', (restores, expected) => {
  const before = { custom: { 'chatelaine-placeholders': 'token=2' }, currentVersion: 3, versions: [] };
  const custom = {
    ...before.custom,
    ...versionRecordPatch(before, {
      version: 3,
      actor: 'U1',
      operation: 'abcd1234',
      at: '2026-01-01T00:00:00Z',
    }),
    ...changePatch(before, 3, { action: 'rollback', keys: ['token'], restores }),
  };
  expect(hasPlaceholder({ ...before, custom }, 'token')).toBe(expected);
});
