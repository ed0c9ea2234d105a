import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { version } from '../../../src/version.ts';

const root = join(import.meta.dirname, '../../..');

const working = { info: ':', buildx: ':', build: 'echo "ran $*"', 'image|inspect': 'echo linux/arm64' };

/** Only the mock engines are on the PATH. Each has the shell code of the subcommands that differ from `working`. */
function runImage(args: string[], engines: Record<string, object> = { docker: {} }, env = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'chatelaine-engines-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, own] of Object.entries(engines)) {
    const cases = Object.entries({ ...working, ...own }).map(([word, code]) => `${word}) ${code};;`);
    writeFileSync(join(directory, name), `#!/bin/sh\ncase $1 in ${cases.join(' ')} esac\n`, { mode: 0o755 });
  }
  return spawnSync(process.execPath, [join(root, 'scripts/image.ts'), ...args], {
    env: { PATH: directory, ...env },
    encoding: 'utf8',
  });
}

test.each(['docker', 'podman', 'buildah'])('leaves the platform to %s, and prints it', (engine) => {
  const { stdout } = runImage([], { [engine]: {} });
  expect(stdout).toContain(`ran build --pull --tag chatelaine:${version} ${root}\n`);
  expect(stdout).toContain(`with ${engine} for linux/arm64.`);
});

test.each([
  ['bot --platform linux/arm64/v8', 'linux/arm64/v8'],
  ['--platform=linux/aarch64 bot', 'linux/arm64'],
])('passes on the platform in %s', (line, platform) => {
  expect(runImage(line.split(' '))).toMatchObject({
    status: 0,
    stdout: expect.stringContaining(`ran build --pull --tag bot --platform ${platform} `),
  });
});

test.each(['--platform', '--platform darwin/arm64', '--platform linux/amd64,linux/arm64', '--arch arm64'])(
  'builds nothing for %s',
  (line) => {
    expect(runImage(line.split(' '))).toMatchObject({ status: 2, stdout: '' });
  },
);

test.each([
  ['for linux/arm64 instead of linux/amd64', { podman: {} }, {}],
  ['buildx plugin is missing', { docker: { build: 'false', buildx: 'false' } }, {}],
  ['Unset DOCKER_BUILDKIT', { docker: { build: 'false' } }, { DOCKER_BUILDKIT: '0' }],
  ['qemu-user-static', { podman: { build: 'false', buildx: 'false' } }, {}],
  ['info failed: denied\n- podman isn’t installed', { docker: { info: 'echo denied >&2; false' } }, {}],
])('fails with %j', (text, engines, env) => {
  expect(runImage(['--platform', 'linux/amd64'], engines, env)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining(text),
  });
});

test('a build that works succeeds without buildx, with other arguments, and if the image can’t be read', () => {
  expect(
    runImage(['bot', '--push'], { docker: { buildx: 'false', 'image|inspect': 'false' } }),
  ).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('couldn’t read its platform'),
    stderr: 'Ignoring these arguments: --push\n',
  });
});
