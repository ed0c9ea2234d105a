import { expect, test } from 'vitest';
import { suggestFromNames } from '../../../src/secrets/keys/suggest-location.ts';

test.each([
  ['admin-user', 'not-secret'],
  ['SMTP_HOST', 'not-secret'],
  ['clientId', 'not-secret'],
  ['SECRET_ID', undefined],
  ['DATABASE_URL', undefined],
  ['id DB_PASSWORD', 'shared'],
  ['AWS_ACCESS_KEY_ID', 'external'],
  ['smtp.password', 'external'],
  ['cookie-secret', 'vault-only'],
  ['SONARR__API_KEY', 'vault-only'],
  ['TMDB_API_KEY', undefined],
  ['api-key', undefined],
])('a value named %s in sonarr is suggested as %s', (names, location) => {
  expect(suggestFromNames(names.split(' '), ['sonarr'])).toBe(location);
});
