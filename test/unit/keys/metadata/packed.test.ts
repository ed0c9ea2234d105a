import { expect, test } from 'vitest';
import type { SecretMetadata } from '../../../../src/core/ports/vault.ts';
import { packMetadata, unpackMetadata } from '../../../../src/keys/metadata/packed.ts';

test('packing keeps every field', () => {
  const createdTime = '2030-01-01T00:00:00.123456789Z';
  const metadata: SecretMetadata = {
    currentVersion: 5,
    oldestVersion: 2,
    maxVersions: 4,
    maxVersionsIs: 'exact',
    casRequired: true,
    updatedTime: '2030-01-02T00:00:00Z',
    custom: { owner: 'media' },
    versions: [
      { version: 2, createdTime, state: 'deleted' },
      { version: 3, createdTime, state: 'live', createdBy: 'kim' },
      { version: 4, createdTime, state: 'live', expiresAt: 'unknown' },
      { version: 5, createdTime, state: 'live' },
    ],
  };
  expect(unpackMetadata(packMetadata(metadata))).toEqual(metadata);
});
