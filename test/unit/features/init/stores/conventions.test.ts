import { expect, test } from 'vitest';
import { inferRefreshInterval } from '../../../../../src/features/init/stores/conventions.ts';

test.each([
  ['5m 5m 1h', '5m'],
  ['5m 10m 15m', undefined],
  ['1h0m0s', undefined],
  ['0s 0s', undefined],
  ['soon', undefined],
])('the refresh intervals %s give the setting %s', (intervals, expected) => {
  const head = 'apiVersion: external-secrets.io/v1\nkind: ExternalSecret\nmetadata: { name: app }\n';
  const files = intervals
    .split(' ')
    .map((each, at) => [`${at}.yaml`, `${head}spec: { refreshInterval: ${each} }\n`] as const);
  expect(inferRefreshInterval(new Map(files))).toBe(expected);
});
