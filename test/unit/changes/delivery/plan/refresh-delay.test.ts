import { expect, test } from 'vitest';
import { SecretIndex } from '../../../../../src/adapters/external-secrets/secret-index.ts';
import { maxRefreshDelayMs } from '../../../../../src/changes/delivery/plan/refresh-delay.ts';
import { data, identity, secretSummary, store } from '../../../adapters/manifests.ts';

const syncWindows = { kind: 'deny', windows: [{ schedule: '0 9 * * 1-5', duration: '8h' }] };

test.each([
  [{}, 300_000],
  [{ syncWindows }, Number.POSITIVE_INFINITY],
  [{ refreshPolicy: 'OnChange' }, Number.POSITIVE_INFINITY],
  [{ refreshInterval: '0' }, Number.POSITIVE_INFINITY],
])('an ExternalSecret with %j picks up a new value within %d ms', (spec, expected) => {
  const index = new SecretIndex(identity);
  index.putStore(store('vault', { path: 'kv', server: identity.addresses[0] }));
  index.put(secretSummary('a/app', { spec: { ...data('x'), refreshInterval: '5m', ...spec } }));
  expect(index.all().map(maxRefreshDelayMs)).toEqual([expected]);
});
