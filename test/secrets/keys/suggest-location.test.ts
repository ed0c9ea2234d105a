import { expect, test } from 'vitest';
import { suggestFromNames, suggestFromPath } from '../../../src/secrets/keys/suggest-location.ts';

test.each([
  ['admin-user', 'not-secret'],
  ['SMTP_HOST', 'not-secret'],
  ['clientId', 'not-secret'],
  ['SECRET_ID', undefined],
  ['DATABASE_URL', undefined],
  ['id DB_PASSWORD', 'shared'],
  ['AWS_ACCESS_KEY_ID', 'external'],
  ['smtp.password', 'external'],
  ['ANTHROPIC_API_KEY', 'external'],
  ['cookie-secret', 'vault-only'],
  ['SONARR__API_KEY', 'vault-only'],
  ['OTHER_API_KEY', undefined],
  ['api-key', undefined],
])('a value named %s in sonarr is suggested as %s', (names, location) => {
  expect(suggestFromNames(names.split(' '), ['sonarr'])).toBe(location);
});

test.each([
  ['cloudflare/zone-editor', 'token', 'external'],
  ['apps/s3/log-archive', 'key', 'external'],
  ['cloudflare/zone-editor', 'account-id', 'not-secret'],
  ['backups/restic', 'password', 'encryption-key'],
  ['media/app', 'key', undefined],
])('at %s, %s is %s', (path, key, location) => {
  expect(suggestFromPath(path, key, suggestFromNames([key]))).toBe(location);
});
