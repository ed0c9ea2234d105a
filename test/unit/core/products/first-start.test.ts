import { expect, test } from 'vitest';
import { findFirstStartApp } from '../../../../src/core/products/first-start.ts';

test.each([
  ['GF_SECURITY_ADMIN_PASSWORD', 'busybox', 'Grafana'],
  ['harborAdminPassword', 'busybox', 'Harbor'],
  ['admin-password', 'example.org:5000/grafana/grafana:12.1@sha256:ab', 'Grafana'],
  ['ELASTICSEARCH_PASSWORD', 'bitnami/elasticsearch:8', 'Elasticsearch'],
  ['ELASTICSEARCH_PASSWORD', 'fluent/fluent-bit', undefined],
  ['GITEA_ADMIN_PASSWORD', 'codeberg.org/forgejo/forgejo:12', 'Forgejo'],
  ['admin-password', 'example.org/keycloak-custom:1', 'Keycloak'],
  ['admin-password', 'example.org/keycloak/custom:1', 'Keycloak'],
  ['admin-password', 'example.org/paperless-ai:3', undefined],
  ['admin-password', 'grafana/grafana-image-renderer:3', undefined],
  ['RABBITMQ_PASSWORD', 'bitnami/rabbitmq:4', undefined],
  ['admin-password', 'grafana/loki:3', undefined],
  ['smtp-password', 'grafana/grafana:12', undefined],
])('%s in %s belongs to %s', (name, image, app) => {
  expect(findFirstStartApp([name], [image])?.app).toBe(app);
});
