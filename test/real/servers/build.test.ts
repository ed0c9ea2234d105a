/** Tests how `npm run servers` chooses between conda-forge and the Go build, using a mock micromamba and no Go. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

/** Returns a machine whose PATH has only a micromamba that creates these programs and exits with this code. */
function machineWith(micromamba?: { readonly programs: readonly string[]; readonly exitCode: number }) {
  const home = mkdtempSync(join(tmpdir(), 'chatelaine-servers-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const cache = join(home, 'chatelaine', 'servers');
  mkdirSync(cache, { recursive: true });
  if (micromamba !== undefined) {
    const script = `#!/bin/sh
while [ "$1" != --prefix ]; do shift; done
/bin/mkdir -p "$2/bin"
for name in ${micromamba.programs.join(' ')}; do /bin/cp "$0" "$2/bin/$name"; done
exit ${micromamba.exitCode}
`;
    writeFileSync(join(home, 'micromamba'), script, { mode: 0o755 });
  }
  const env = { PATH: home, XDG_CACHE_HOME: home };
  const prepare = (target: string) =>
    spawnSync(process.execPath, [join(import.meta.dirname, 'build.ts'), target], { env, encoding: 'utf8' });
  return {
    prepare,
    prepareAge: () => prepare('age'),
    cached: () => readdirSync(cache),
  };
}

test('installs a target from conda-forge once, and does not need Go', () => {
  const { prepareAge, cached } = machineWith({ programs: ['age', 'age-keygen'], exitCode: 0 });
  expect(prepareAge()).toMatchObject({ status: 0, stdout: expect.stringContaining('from conda-forge') });
  expect(cached()).toEqual([expect.stringMatching(/^age-conda-[0-9a-f]+$/)]);
  expect(prepareAge()).toMatchObject({ status: 0, stdout: '' });
});

test.each([
  ['micromamba is missing', undefined],
  ['micromamba fails', { programs: ['age', 'age-keygen'], exitCode: 1 }],
  ['the package lacks a program', { programs: ['age'], exitCode: 0 }],
])('falls back to the Go build and caches nothing if %s', (_, micromamba) => {
  const { prepareAge, cached } = machineWith(micromamba);
  expect(prepareAge()).toMatchObject({ status: 1, stderr: expect.stringContaining('no `go` was found') });
  expect(cached()).toEqual([]);
});

test('skips a target that has no Go build if micromamba is missing, and explains how to get it', () => {
  expect(machineWith().prepare('argo-cd')).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/has no Go build.*micromamba.*its tests will be skipped/),
  });
});

test('fails if a target that has no Go build fails to install', () => {
  const { prepare, cached } = machineWith({ programs: [], exitCode: 1 });
  expect(prepare('argo-cd')).toMatchObject({ status: 1, stderr: expect.stringContaining('has no Go build') });
  expect(cached()).toEqual([]);
});
