import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const go = 'echo go version go1.27.5 linux/amd64';
const oldGo = 'echo go version go1.19.8 linux/amd64';
const micromamba =
  'while [ "$1" != --prefix ]; do shift; done; /bin/mkdir -p "$2/bin"; /bin/cp "$0" "$2/bin/go"';

/** Runs a script in test/ on a machine with an empty cache, whose PATH has only these programs. */
function run(line: string, installed: Readonly<Record<string, string>> = {}, variables = {}) {
  const home = mkdtempSync(join(tmpdir(), 'chatelaine-ci-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  for (const [name, script] of Object.entries(installed))
    writeFileSync(join(home, name), `#!/bin/sh\n${script}`, { mode: 0o755 });
  const env = { PATH: home, XDG_CACHE_HOME: home, ...variables };
  const cwd = join(import.meta.dirname, '../..');
  const { status, stderr } = spawnSync(process.execPath, line.split(' '), { cwd, env, encoding: 'utf8' });
  const hasCondaGo = readdirSync(home, { recursive: true }).some((path) =>
    /go-conda-\w+\/bin\/go$/.test(path),
  );
  return { status, stderr, hasCondaGo };
}

test('the pod tests exit with the code for a skipped stage if they can’t run', () => {
  expect(run('real/pods/main.ts smoke')).toMatchObject({
    status: 77,
    stderr: expect.stringContaining('real pods need'),
  });
});

test.each(['real/reference/main.ts', 'package/image/main.ts'])('%s fails if it can’t run', (script) => {
  const { status, stderr } = run(script);
  expect(stderr).toMatch(/Can't start the reference setup|requires Linux, root and Buildah/);
  expect(status).not.toBe(0);
});

test('stages without servers need neither Go nor micromamba', () => {
  expect(run('ci/requirements.ts --stage unit --stage scenarios').status).toBe(0);
});

test.each(['real', 'pods'])('the stage %s needs micromamba', (stage) => {
  expect(run(`ci/requirements.ts --stage ${stage}`, { go })).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('need micromamba, because argo-cd'),
  });
});

test.each([
  ['installs Go if it is missing', { micromamba }, 'external-secrets', true],
  ['installs Go if the machine’s is too old', { micromamba, go: oldGo }, 'external-secrets', true],
  ['uses the machine’s Go', { micromamba, go }, 'external-secrets', false],
  ['needs no Go for a server from conda-forge', { micromamba }, 'helm', false],
])('%s', (_, installed, server, hasCondaGo) => {
  expect(run(`ci/requirements.ts --stage real ${server}`, installed)).toMatchObject({
    status: 0,
    hasCondaGo,
  });
});

test('fails if Go is missing and can’t be installed', () => {
  expect(run('ci/requirements.ts --stage real external-secrets', { micromamba: 'exit 1' })).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('no `go` was found'),
  });
});

test.each([
  ['scenarios', 'zsh is not installed'],
  ['real', 'jq is not installed'],
  ['real garage', 'has no Go build'],
  ['pods', 'real pods need'],
])('the stage %s reports “%s”, and fails only with FAIL_ON_SKIP', (stage, reason) => {
  const line = `ci/requirements.ts helm --stage ${stage}`;
  const stderr = expect.stringContaining(reason);
  expect(run(line, { go })).toMatchObject({ status: 0, stderr });
  expect(run(line, { go }, { FAIL_ON_SKIP: '1' })).toMatchObject({ status: 1, stderr });
});
