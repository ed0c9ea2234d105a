/** Tests the built program as people get it: installed with the documented commands, or in the image. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { homelabFiles } from '../../playground/git-host/seed.ts';
import { people } from '../../playground/slack/seed.ts';
import { startWorld } from '../../playground/world.ts';
import { version } from '../../src/version.ts';
import { isFullRun, sample } from '../support/sample.ts';
import { openLaptop } from '../unit/features/init/run-init.ts';
import { createRepository } from './repository.ts';
import { openShell, type Shell } from './shell.ts';
import { type NpmMajor, npmMajors } from './toolchain.ts';
import { packRelease, runStep } from './workflow-step.ts';

const root = join(import.meta.dirname, '../..');
const readme = await readFile(join(root, 'README.md'), 'utf8');
const guide = await readFile(join(root, 'docs/install-cli.md'), 'utf8');

const [playgroundCommand = '', testCommand = '', linkCommand = ''] = [
  ...readme.matchAll(/^```sh\n([^`]*)\n```/gm),
].flatMap(([, block = '']) => block.split('\n'));
const [pageCommand = '', sayCommand = ''] = guide.match(/^chatelaine playground.*/gm) ?? [];

/** The version that allows an installation the least. */
const strictest: NpmMajor = 12;
const sampled = sample(npmMajors, (npm) => npm === strictest);
const installTimeoutMs = 600_000;

let folder = '';
let tarball = '';
let repository = '';
let fromGit: Shell;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'chatelaine-package-'));
  tarball = join(folder, `chatelaine-${version}.tgz`);
  repository = join(folder, 'repository');
  await createRepository(root, repository);
  [fromGit] = await Promise.all([
    // This npm needs the workaround in scripts/prepare.js.
    installCopy('GIT_URL', 11),
    openShell(folder, strictest).then(({ env }) => packRelease(root, folder, env)),
  ]);
});

afterAll(() => rm(folder, { recursive: true, force: true }));

/** Runs the command that the guide's table has for this source and this npm. */
async function installCopy(source: 'TARBALL' | 'GIT_URL', npm: NpmMajor): Promise<Shell> {
  const commands = guide.match(new RegExp(`npm install --global [^|]*${source}`, 'g'));
  const command = commands?.[npm < 12 ? 0 : 1];
  if (command === undefined) throw new Error(`the guide has no command for ${source}`);
  const user = await openShell(folder, npm);
  await user.run(command.replace(source, `'${source === 'TARBALL' ? tarball : `git+file://${repository}`}'`));
  return user;
}

async function expectWorkingCli(user: Shell): Promise<void> {
  expect((await user.run('chatelaine --version')).stdout).toBe(`chatelaine ${version}\n`);
  // Unlike the version, this loads the bundle.
  expect((await user.run('chatelaine docs SECURITY.md')).stdout).toMatch(/^# Security/);
}

async function expectCompleteCopy(user: Shell, libraries: readonly string[] = []): Promise<void> {
  expect((await readdir(user.installed)).toSorted()).toEqual([
    'CHANGELOG.md',
    'LICENSE',
    'README.md',
    'SECURITY.md',
    'dist',
    'docs',
    'manifests',
    ...libraries,
    'package.json',
  ]);
  // Every copy has the same files, so it is enough to test the longer commands with one.
  for (const name of ['dist', 'docs', 'manifests']) {
    const { stdout } = await user.run(`diff -rq ${name} '${join(user.installed, name)}' 2>&1 || true`, root);
    expect(stdout).toBe('');
  }
  await expectWorkingCli(user);
}

async function expectGreenMessage(user: Shell, command: string): Promise<void> {
  const { stdout, stderr } = await user.run(command);
  expect(stderr).toBe('');
  expect(stdout).not.toContain('will finish');
  expect(stdout.match(/^(?:✅|🔄|⏳|🟠|🔴)/gmu)?.at(-1)).toBe('✅');
}

function withoutNpmCi(command: string): string {
  return command.replace(/^npm ci && /, '');
}

describe.each(sampled)('with npm %i', { timeout: installTimeoutMs }, (npm) => {
  test.concurrent('the release’s tarball installs a complete copy, and fetches nothing', async () => {
    const user = await installCopy('TARBALL', npm);
    await expectCompleteCopy(user);
    await expectGreenMessage(user, sayCommand);
  });

  if (isFullRun) {
    test.concurrent('the README’s commands work in a new clone', async () => {
      const user = await openShell(folder, npm);
      await user.run(`git clone --quiet '${repository}' . && ${linkCommand}`);
      await expectWorkingCli(user);
      const inClone = sayCommand.replace('chatelaine playground', `${withoutNpmCi(playgroundCommand)} --`);
      await expectGreenMessage(user, inClone);
      const { stdout } = await user.run(`${withoutNpmCi(testCommand)} -- test/unit/core/closest-match`);
      expect(stdout).toMatch(/[1-9]\d* passed, 0 failed/);
      await user.run('rm -r node_modules');
    });
  } else {
    test.concurrent('the README’s command links this checkout', async () => {
      const user = await openShell(folder, npm);
      // `npm ci` would delete the modules of the running tests.
      expect(withoutNpmCi(linkCommand)).not.toContain('npm ci');
      await user.run(withoutNpmCi(linkCommand), root);
      await expectWorkingCli(user);
    });
  }
});

if (isFullRun) {
  // This npm also installs the libraries that package.json lists, although the bundle contains them.
  test('a Git URL installs a complete copy with npm 12', { timeout: installTimeoutMs }, async () =>
    expectCompleteCopy(await installCopy('GIT_URL', strictest), ['node_modules']),
  );
}

// One at a time, because a bot that gets too little CPU time logs timeouts.
describe('installed from a Git URL with npm 11', () => {
  test('contains only built files, the manual and the manifests', () => expectCompleteCopy(fromGit));

  test('the guide’s conversation ends with a finished, green message', () =>
    expectGreenMessage(fromGit, sayCommand));

  test('the guide’s playground serves its page until Ctrl-C', async () => {
    const child = spawn('sh', ['-c', `exec ${pageCommand}`], { cwd: folder, env: fromGit.env });
    try {
      const [first] = await Promise.race([once(child.stdout, 'data'), once(child.stderr, 'data')]);
      const url = /http:\/\/127\.0\.0\.1:\d+/.exec(readme)?.[0] ?? 'no URL';
      expect(String(first)).toContain(url);
      expect((await fetch(url)).status).toBe(200);
    } finally {
      child.kill('SIGINT');
    }
    expect(await once(child, 'exit')).toEqual([0, null]);
  });

  test.each([
    ['--deployer argocd', 'Restarted media/jellyfin'],
    ['--clusters 2', 'production:media/jellyfin'],
  ])('rotates a secret in the playground with %s', async (flag, expected) => {
    const { stdout } = await fromGit.run(
      `chatelaine playground ${flag} --say '/secret rotate media/jellyfin api-key'`,
    );
    expect(stdout).toMatch(/✅ .*api-key/);
    expect(stdout).toContain(expected);
  });

  test('a refused --say exits with 1', async () => {
    await expect(fromGit.run(`chatelaine playground --say '/secret nonsense'`)).rejects.toMatchObject({
      code: 1,
      stdout: expect.stringContaining('nonsense'),
    });
  });

  test('init writes the manifests for a cluster', async () => {
    const world = await startWorld();
    // Without .sops.yaml or createSecret, init asks for no tokens, so it contacts only the mock cluster.
    const { '.sops.yaml': _rules, ...files } = homelabFiles();
    const laptop = await openLaptop(world, {
      files,
      remote: `${world.gitHost.url}/${world.gitHost.repository}`,
    });
    try {
      await laptop.write(
        '../answers.yaml',
        `{ administrators: [${people.admin}], gitHost: gitea, chart: example }`,
      );
      const command = `chatelaine init --yes --answers ../answers.yaml --kubeconfig '${laptop.kubeconfig}'`;
      await expect(fromGit.run(command, laptop.clone)).rejects.toMatchObject({
        code: 1,
        stdout: expect.stringContaining('provide the tokens'),
      });
      expect([...(await laptop.files()).keys()]).toContainEqual(
        expect.stringMatching(/chatelaine\/app\/helmrelease\.yaml$/),
      );
    } finally {
      await laptop.remove();
      await world.close();
    }
  });
});

describe.concurrent('the Tests workflow’s check of the image', () => {
  /** Runs the step on a copy of the build, with a shell function in place of Docker. */
  async function check(broken?: string): Promise<number> {
    const app = await mkdtemp(join(folder, 'app-'));
    await cp(join(root, 'dist'), app, { recursive: true });
    if (broken !== undefined) await writeFile(join(app, broken), 'throw new Error("broken");');
    const docker = `docker() {
      local program=chatelaine.js
      until [ "$1" = chatelaine:test ]; do [ "$1" != --entrypoint ] || program=; shift; done
      shift
      '${process.execPath}' $program "\${@#/app/}"
    }`;
    return (await runStep('tests.yaml', 'docker run', { cwd: app, stubs: docker })).code;
  }

  test('passes a working build', async () => {
    expect(await check()).toBe(0);
  });

  test.each(['main.js', 'worker.js', 'write.js'])('fails if %s is broken', async (file) => {
    expect(await check(file)).toBe(1);
  });
});
