import { expect, test } from 'vitest';
import { isConnectionStringFor } from '../../../../src/changes/issuers/dependents.ts';

test.each([
  ['DATABASE_URL', 'POSTGRES_PASSWORD', true],
  ['redisUri', 'redis-pass', true],
  ['REDIS_CONFIG', 'REDIS_PASSWORD', false],
  ['REDIS_URL', 'REDIS_ADMIN_TOKEN', false],
  ['DATABASE_URL', 'REDIS_PASSWORD', false],
  ['ADMIN_URL', 'ADMIN_PASSWORD', false],
])('%s may be a connection string with %s: %s', (key, changed, expected) => {
  expect(isConnectionStringFor(key, changed)).toBe(expected);
});
