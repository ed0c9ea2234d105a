import { expect, test } from 'vitest';
import { identifyKey } from '../../src/products/identify.ts';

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
