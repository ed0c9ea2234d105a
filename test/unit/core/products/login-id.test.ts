import { expect, test } from 'vitest';
import { loginIdOf } from '../../../../src/core/products/login-id.ts';

test.each([
  ['redis', 'redis://cache.data.svc:6379', 'redis://cache.data.svc.cluster.local', undefined, true],
  ['redis', 'redis://cache.data.svc', 'redis://cache.shop.svc', undefined, false],
  ['postgresql', 'postgresql://sql/one', 'postgresql://sql:5432/two', 'shop', true],
  ['keycloak-oidc', 'https://sso/realms/one', 'https://sso/realms/two', 'shop', false],
  ['github', 'https://api.github.com', 'https://api.github.com', undefined, false],
  ['s3', 'http://minio', 'http://minio', undefined, false],
])('%s at %s and at %s, as %s, is one login: %s', (type, one, other, user, expected) => {
  const id = loginIdOf({ type, url: one, user });
  expect(id !== undefined && id === loginIdOf({ type, url: other, user })).toBe(expected);
});
