/** Runs the Release workflow's steps for npm on an empty package. Downloading and publishing are stubs. */

import { execFileSync } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runStep, type StepResult } from './workflow-step.ts';

const manifest = '{"name":"chatelaine","version":"1.2.0","private":true,"dependencies":{"zod":"4.0.0"}}';
const tarball = 'chatelaine-1.2.0.tgz';
const github = {
  GITHUB_SERVER_URL: 'https://github.com',
  GITHUB_REPOSITORY: 'Ada/bots',
  GITHUB_REF_NAME: 'v1.2.0',
};
let folder = '';

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'chatelaine-publish-'));
  await writeFile(join(folder, 'package.json'), manifest);
  const env = { ...github, RUNNER_TEMP: folder, GITHUB_OUTPUT: join(folder, 'output'), CI: 'true' };
  const { code, output } = await runStep('release.yaml', 'npm pack', { cwd: folder, env });
  expect(code, output).toBe(0);
});

afterAll(() => rm(folder, { recursive: true, force: true }));

async function publish(variable: string, download: string = tarball): Promise<StepResult> {
  const checksum = /^checksum=(.*)/.exec(await readFile(join(folder, 'output'), 'utf8'))?.[1] ?? '';
  return runStep('release.yaml', 'npm publish', {
    cwd: await mkdtemp(join(folder, 'job-')),
    stubs: `gh() { cp ../${download} ${tarball}; }; npm() { echo "npm $*"; }`,
    env: { ...github, PUBLISH_NPM: variable, CHECKSUM: checksum },
  });
}

test('the tarball isn’t private, has no dependencies, and names the repository as GitHub spells it', () => {
  const packed = execFileSync('tar', ['-xzOf', tarball, 'package/package.json'], { cwd: folder });
  expect(JSON.parse(String(packed))).toEqual({
    name: 'chatelaine',
    version: '1.2.0',
    repository: { type: 'git', url: 'git+https://github.com/Ada/bots.git' },
  });
});

test('the image is built with the committed package.json', async () => {
  expect(await readFile(join(folder, 'package.json'), 'utf8')).toBe(manifest);
});

test.each(['', 'false'])('skips publishing and says so if PUBLISH_NPM is %j', async (variable) => {
  expect(await publish(variable)).toEqual({
    code: 0,
    output: expect.stringMatching(/^::notice::Skipped .*\n$/),
  });
});

test('publishes the release’s tarball with provenance once that is switched on', async () => {
  expect(await publish('true')).toEqual({
    code: 0,
    output: expect.stringContaining(`npm publish ./${tarball} --provenance --access public`),
  });
});

test('doesn’t publish a tarball that was replaced', async () => {
  expect(await publish('true', 'package.json')).toEqual({
    code: 1,
    output: expect.not.stringContaining('npm publish'),
  });
});
