import { expect, test } from 'vitest';
import { identifyKey } from '../../../../src/core/products/identify.ts';
import { serverKeysOf } from '../../../../src/core/products/product.ts';
import { findProductByImage } from '../../../../src/core/products/products.ts';
import { looksLikeEncryptionKey } from '../../../../src/core/products/refused-names.ts';

function kindOf(app: string, image: string, key: string): string | undefined {
  return identifyKey({ names: [key], path: app, images: [image], apps: [app] })?.kind;
}

test.each([
  ['healthchecks', 'docker.io/healthchecks/healthchecks:v4.0', 'SECRET_KEY', 'data'],
  ['healthchecks', 'docker.io/healthchecks/healthchecks:v4.0', 'DJANGO_SECRET_KEY', 'data'],
  ['adventurelog', 'ghcr.io/seanmorley15/adventurelog-backend:v0.12.0', 'SECRET_KEY', 'data'],
  ['yamtrack', 'ghcr.io/fuzzygrim/yamtrack:0.25', 'SECRET', 'data'],
  ['rallly', 'docker.io/lukevella/rallly:4', 'SECRET_PASSWORD', 'data'],
  ['meilisearch', 'docker.io/getmeili/meilisearch:v1.30', 'MEILI_MASTER_KEY', 'data'],
  ['argocd', 'quay.io/argoproj/argocd:v3', 'server.secretkey', 'data'],
  ['design', 'penpotapp/backend:2', 'PENPOT_SECRET_KEY', 'data'],
  ['umami', 'ghcr.io/umami-software/umami:3', 'APP_SECRET', 'data'],
  ['wger', 'wger/server:2', 'SECRET_KEY', 'data'],
  ['vaultwarden', 'vaultwarden/server:1', 'ADMIN_TOKEN', 'first-start'],
  ['couchdb', 'couchdb:3', 'COUCHDB_SECRET', 'first-start'],
  ['glance', 'glanceapp/glance:v0.8', 'SECRET_KEY', 'file'],
])('a restart isn’t enough for %s (%s): %s is %s', (app, image, key, kind) => {
  expect(kindOf(app, image, key)).toBe(kind);
  // Scripts may rotate the key, so it gets a warning instead of a refusal.
  expect(looksLikeEncryptionKey(key, [image])).toBe(false);
});

test.each([
  ['sentry', 'getsentry/sentry:25', 'SENTRY_SECRET_KEY'],
  ['weblate', 'weblate/weblate:5', 'SECRET_KEY'],
  ['glitchtip', 'glitchtip/glitchtip:5', 'SECRET_KEY'],
  ['qdrant', 'qdrant/qdrant:v1', 'QDRANT__SERVICE__API_KEY'],
])('without evidence, the key of %s isn’t called safe', (app, image, key) => {
  expect(['own', 'served']).not.toContain(kindOf(app, image, key));
});

test.each([
  ['getmeili/meilisearch:v1.30', 'MASTER_KEY'],
  ['qdrant/qdrant:v1', 'SERVICE_API_KEY'],
  ['bitnami/kafka:4', 'CLIENT_PASSWORDS'],
])('%s restarts before the clients that send its %s', (image, key) => {
  const product = findProductByImage(image);
  expect(product && serverKeysOf(product)).toContain(key);
});
