import { expect, test } from 'vitest';
import { identifyKey } from '../../../../src/core/products/identify.ts';

test.each([
  ['admin-user', 'setting'],
  ['SMTP_HOST', 'setting'],
  ['clientId', 'setting'],
  ['SECRET_ID', undefined],
  ['DATABASE_URL', 'file'],
  ['id DB_PASSWORD', 'login'],
  ['AWS_ACCESS_KEY_ID', 'issued'],
  ['smtp.password', 'issued'],
  ['ANTHROPIC_API_KEY', 'issued'],
  ['cookie-secret', 'own'],
  ['SESSION_SECRET RESTIC_PASSWORD', 'data'],
  ['SONARR__API_KEY', 'served'],
  ['SONARR_PUSHOVER_TOKEN', 'issued'],
  ['RADARR_API_KEY', 'login'],
  ['OTHER_API_KEY', 'issued'],
  ['HOMEPAGE_VAR_SHELF_KEY', 'issued'],
  ['SECRET_KEY', undefined],
  ['ONLYOFFICE_JWT_SECRET', 'login'],
  ['LASTFM_SESSION_KEY', 'issued'],
  ['RABBITMQ_ERLANG_COOKIE', 'login'],
  ['tls.key', 'file'],
  ['root-ca-private-key', 'data'],
  ['LETS_ENCRYPT_EMAIL', 'setting'],
])('a value named %s in Sonarr is of the kind %s', (names, kind) => {
  expect(identifyKey({ names: names.split(' '), images: ['example.org/sonarr:4'] })?.kind).toBe(kind);
});

test.each([
  ['cloudflare/zone-editor', 'token', '', 'issued'],
  ['apps/s3/log-archive', 'key', '', 'issued'],
  ['cloudflare/zone-editor', 'account-id', '', 'setting'],
  ['backups/restic', 'password', '', 'data'],
  ['media/app', 'key', '', undefined],
  ['authentik/config', 'SECRET_KEY', '', 'own'],
  ['paperless/s3', 'secret_key', '', 'issued'],
  ['paperless/s3', 'secret_key', 'paperless-ngx', 'issued'],
  ['oidc/planka', 'secret', 'planka', undefined],
  ['indexers/shelf', 'api-key', 'prowlarr', undefined],
  ['media/prowlarr', 'api-key', 'prowlarr', 'served'],
  ['supabase/auth', 'JWT_SECRET', '', 'login'],
  ['shop', 'JWT_SECRET', 'supabase/gotrue', 'login'],
  ['outline', 'secret_key', '', 'data'],
  ['datadog', 'app-key', '', 'issued'],
  ['shop', 'app-key', 'datadog/agent', 'data'],
  ['jellyfin', 'JELLYFIN_API_KEY', 'jellyfin/jellyfin', 'issued'],
  ['jellyfin', 'api-key', 'linuxserver/sonarr', 'issued'],
  ['shop', 'password', 'redis', 'login'],
  ['cache/redis', 'password', 'redis', 'served'],
])('at %s, %s with the image “%s” is of the kind %s', (path, key, image, kind) => {
  expect(identifyKey({ names: [key], path, images: [image] })?.kind).toBe(kind);
});

const identify = (names, clues = {}) => {
  const { kind, isGuess } = identifyKey({ names: names.split(' '), ...clues }) ?? {};
  return isGuess ? `probably ${kind}` : kind;
};

test.each([
  ['known_hosts', 'setting'],
  ['LOKI_BUCKET_NAMES', 'setting'],
  ['NEXTAUTH_URL', 'setting'],
  ['ca-bundle', 'setting'],
  ['client-cert', 'file'],
  ['ASSISTANT_OAUTH_TOKEN', 'issued'],
  ['OSS_ACCESS_KEY_SECRET', 'issued'],
  ['SESSION_SECRET', 'probably own'],
  ['JWT_SECRET', 'probably own'],
  ['AUTHENTIK_SECRET_KEY', 'own'],
  ['SHOP_JWT_SIGNING_KEY', 'probably own'],
  ['RS256_JWT_SIGNING_KEY', 'file'],
  ['jwt-signing-key JWT_PRIVATE_KEY', 'file'],
  ['GITHUB_JWT_SIGNING_KEY', 'issued'],
])('the names %s alone mean: %s', (names, expected) => {
  expect(identify(names)).toBe(expected);
});

test.each([
  ['proxy-cert.pem', 'proxy-key.pem', 'setting'],
  ['proxy-cert.pem', 'other-key.pem', 'file'],
  ['jwt-signing-key', 'jwt-public-key', 'file'],
])('%s next to %s means: %s', (name, other, expected) => {
  expect(identify(name, { otherKeys: [name, other] })).toBe(expected);
});

test('a path may repeat that it has a token', () => {
  expect(identify('token', { path: 'home/immich-token' })).toBe('probably issued');
});

test.each([
  ['minio/minio', 'admin MINIO_ROOT_PASSWORD AWS_SECRET_ACCESS_KEY', 'served'],
  ['example.org/other', 'admin MINIO_ROOT_PASSWORD AWS_SECRET_ACCESS_KEY', 'issued'],
  ['valkey/valkey', 'VALKEY_PASSWORD CACHE_PASSWORD', 'served'],
  ['valkey/valkey', 'VALKEY_PASSWORD REDIS_AUTH_PASSWORD', 'served'],
  ['minio/minio', 'MINIO_ROOT_PASSWORD DB_PASSWORD', 'login'],
  ['minio/minio', 'MINIO_ROOT_PASSWORD RABBITMQ_PASSWORD', 'login'],
  ['minio/minio', 'MINIO_ROOT_PASSWORD SMTP_TOKEN', 'issued'],
  ['minio/minio', 'MINIO_ROOT_PASSWORD RESTIC_PASSWORD', 'data'],
  ['dexidp/dex', 'OIDC_CLIENT_SECRET', 'probably served'],
  ['dexidp/dex', 'client-secret GOOGLE_CLIENT_SECRET', 'issued'],
  ['keycloak/keycloak', 'OIDC_CLIENT_SECRET', 'issued'],
])('with a client and %s, the names %s mean: %s', (image, names, expected) => {
  expect(identify(names, { images: [image, 'example.org/shop'], apps: ['server', 'shop'] })).toBe(expected);
});

test.each([
  ['api-token RENDERER_API_TOKEN', 'shop shop-renderer', 'probably served'],
  ['RENDERER_API_TOKEN', 'renderer renderer', 'probably issued'],
  ['RENDERER_API_TOKEN', 'shop renderer-exporter', 'probably issued'],
  ['RENDERER_API_TOKEN OPENAI_API_KEY', 'shop renderer', 'issued'],
  ['RENDERER_API_TOKEN AWS_SECRET_ACCESS_KEY', 'shop renderer', 'issued'],
  ['IMMICH_API_KEY', 'shop immich', 'probably issued'],
])('the names %s in the workloads %s mean: %s', (names, apps, expected) => {
  expect(identify(names, { apps: apps.split(' ') })).toBe(expected);
});
