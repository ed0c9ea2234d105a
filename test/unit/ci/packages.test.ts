/** `.ci/packages` is the only list of the Debian packages that the tests need. */

import { spawnSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const root = join(import.meta.dirname, '../../..');

test.for(['.ci/run', '.github/workflows/tests.yaml'])('%s uses it, and installs nothing itself', (file) => {
  const text = readFileSync(join(root, file), 'utf8');
  expect(text).toMatch(/(?:then|sudo) \.ci\/packages/);
  expect(text).not.toContain('apt-get install');
});

test('it installs only what is missing, such as Alertmanager on a GitHub runner', () => {
  const folder = temporaryFolder();
  const present = ['google-chrome', 'initdb', 'mariadbd', 'jq', 'openssl', 'ssh-keygen', 'ip'];
  for (const name of present) symlinkSync('/bin/sh', join(folder, name));
  writeFileSync(join(folder, 'apt-get'), `#!/bin/sh\necho "$*" >'${folder}/call'`, { mode: 0o755 });
  spawnSync('/bin/bash', [join(root, '.ci/packages')], { env: { PATH: folder } });
  expect(readFileSync(join(folder, 'call'), 'utf8')).toBe(
    'install --yes --no-install-recommends prometheus-alertmanager zsh fish\n',
  );
});
