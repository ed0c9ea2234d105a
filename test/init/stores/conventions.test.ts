import { expect, test } from 'vitest';
import { inferRefreshInterval, inferSecretPath } from '../../../src/init/stores/conventions.ts';

test.each([
  ['{namespace}/{app}', []],
  ['{app}', ['media/plex plex']],
  [
    'clusters/home/{namespace}/{app}',
    ['home/wiki clusters/home/home/wiki', 'media/plex clusters/home/media/plex'],
  ],
  ['apps/{app}', ['media/plex-db apps/plex/db', 'home/wiki apps/wiki/env']],
  [
    'apps/{app}',
    ['a/dns infra/dns', 'a/tls infra/tls', 'a/vpn infra/vpn', 'b/plex apps/plex', 'b/wiki apps/wiki'],
  ],
  ['k8s/{namespace}/{app}', ['a/plex k8s/video/plex', 'b/wiki k8s/text/wiki']],
  ['{app}', ['a/x shared/smtp', 'b/x shared/smtp', 'c/x shared/smtp', 'a/plex plex', 'b/wiki wiki']],
])('%s is inferred from %j', (template, lines) => {
  const reads = lines.map((line) => {
    const [id, path] = line.split(' ');
    const [namespace, name] = id.split('/');
    return { reader: { namespace, name }, path, key: path };
  });
  expect(inferSecretPath(reads)).toBe(template);
});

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
