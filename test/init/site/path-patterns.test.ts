import { expect, test } from 'vitest';
import { secretFilePattern } from '../../../src/init/site/path-patterns.ts';
import { externalSecret } from '../../proposals/manifests/layouts.ts';

test.each([
  ['APP-login.vault.yaml', '{app}.vault.yaml'],
  ['APP-vault.yaml', '{app}-vault.yaml'],
])('files called %s give the pattern %s', (file, pattern) => {
  const files = ['shelf', 'album'].map(
    (app) => [`apps/${app}/${file.replace('APP', app)}`, externalSecret(`${app}-login`)] as const,
  );
  expect(secretFilePattern(new Map(files))).toBe(pattern);
});
