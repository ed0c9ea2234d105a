import { expect, test } from 'vitest';
import { findFirstStartApp } from '../../src/products/first-start.ts';

test.each([
  ['GF_SECURITY_ADMIN_PASSWORD', 'busybox', 'Grafana'],
  ['harborAdminPassword', 'busybox', 'Harbor'],
  ['admin-password', 'example.org:5000/grafana/grafana:12.1@sha256:ab', 'Grafana'],
  ['admin-password', 'grafana/loki:3', undefined],
  ['smtp-password', 'grafana/grafana:12', undefined],
])('%s in %s belongs to %s', (name, image, app) => {
  expect(findFirstStartApp([name], [image])?.app).toBe(app);
});
