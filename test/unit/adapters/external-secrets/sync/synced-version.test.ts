import { expect, test } from 'vitest';
import { syncedResourceVersion } from '../../../../../src/adapters/external-secrets/sync/synced-version.ts';
import { parseDuration } from '../../../../../src/core/time.ts';

/* The values are what Go's fmt and crypto/sha3 gave for the same metadata. */
test.each([
  [{ generation: 1 }, '1-f47fe3c0b255b6dd8047cdffa772587bb829efe7a1cb70febeda2eb2'],
  [
    {
      generation: 3,
      annotations: { 'force-sync': 'op-1', 'a.b/c': 'x y' },
      labels: { app: 'jellyfin', Z: '1' },
    },
    '3-551f84907bff0101523260feb618a3aaa6714068c06020d849644a12',
  ],
  [
    { generation: 12, annotations: { note: 'größe ✓\nline' }, labels: {} },
    '12-c62b6cec1c7b589c4e1ca70536187482efc6bf902f80d747a56bd346',
  ],
])('computes the status for %o', (metadata, expected) => {
  expect(syncedResourceVersion(metadata)).toBe(expected);
});

test.each(['0', '0s', '0h0m0s', '-5m', '+0', '0.0s', '00s', '0µs'])(
  '%s is not a positive duration',
  (text) => {
    expect(parseDuration(text)).toBeLessThanOrEqual(0);
  },
);

test.each(['1h', '0h1ns', '1.5h', '1m0s', '10s', '', 'soon'])('%s is a positive duration', (text) => {
  expect(parseDuration(text) <= 0).toBe(false);
});
