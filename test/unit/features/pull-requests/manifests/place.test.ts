import { expect, test } from 'vitest';
import type { Namespace, ResourceName } from '../../../../../src/core/names/names.ts';
import type { PathTemplate } from '../../../../../src/core/names/path-templates.ts';
import { configuredPath } from '../../../../../src/repository/manifests.ts';

test('each category has its own configured path', () => {
  const inApp = (file: string) => `apps/{namespace}/{app}/${file}` as PathTemplate;
  const settings = {
    paths: {
      bootstrap: inApp('secret.sops.yaml'),
      infrastructure: inApp('infrastructure.yaml'),
      application: inApp('externalsecret.yaml'),
      certificate: inApp('certificate.yaml'),
    },
  };
  const target = { namespace: 'media' as Namespace, name: 'jellyfin' as ResourceName };
  expect(configuredPath(settings, 'bootstrap', target)).toBe('apps/media/jellyfin/secret.sops.yaml');
  expect(configuredPath(settings, 'infrastructure', target)).toBe('apps/media/jellyfin/infrastructure.yaml');
  expect(configuredPath(settings, 'application', target)).toBe('apps/media/jellyfin/externalsecret.yaml');
  expect(configuredPath(settings, 'certificate', target)).toBe('apps/media/jellyfin/certificate.yaml');
});
