/** Installs the package with the machine's own Node and npm, as a user does, and runs the installed command. */

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { homelabFiles } from '../../playground/git-host/seed.ts';
import { people } from '../../playground/slack/seed.ts';
import { startWorld } from '../../playground/world.ts';
import { version } from '../../src/version.ts';
import { openLaptop } from '../unit/setup/init/run-init.ts';

const root = join(import.meta.dirname, '../..');
let folder = '';

/** Leaves out what `npm run` adds to the environment, above all the checkout's Node 24. */
const fromNpmRun =
  /^(?:npm_(?:package|lifecycle|config_(?:local_prefix|global_prefix|prefix|strict))|INIT_CWD)/;
const path = (process.env['PATH'] ?? '').split(delimiter).filter((each) => !each.includes('node_modules'));
const ownAccess = /^(?:VAULT|BAO)_/;
const env = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !fromNpmRun.test(name) && !ownAccess.test(name)),
  ),
  // Without a configuration, the CLI would use the developer's own cluster.
  KUBECONFIG: '/dev/null',
  PATH: [dirname(process.env['npm_node_execpath'] ?? '/usr/bin/node'), ...path].join(delimiter),
};

function run(program: string, args: readonly string[], cwd = folder) {
  return promisify(execFile)(program, args, { cwd, env });
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'chatelaine-package-'));
});

afterAll(() => rm(folder, { recursive: true, force: true }));

async function packTarball(): Promise<string> {
  await run('npm', ['pack', '--pack-destination', folder], root);
  return join(folder, `chatelaine-${version}.tgz`);
}

/** Commits a copy of the working tree, so that uncommitted changes are tested too. */
async function createRepository(): Promise<string> {
  const copy = join(folder, 'repository');
  const filter = (file: string): boolean => !['.git', 'node_modules', 'dist'].includes(basename(file));
  await cp(root, copy, { recursive: true, filter });
  await run('git', ['init', '--quiet'], copy);
  await run('git', ['add', '--all'], copy);
  await run(
    'git',
    ['-c', 'user.name=Test', '-c', 'user.email=test@example.org', 'commit', '-qm', 'Copy'],
    copy,
  );
  return copy;
}

const readme = await readFile(join(root, 'README.md'), 'utf8');

const readmeCommands = [...readme.matchAll(/^```sh\n([^`]*)\n```/gm)].flatMap(([, block = '']) =>
  block.split('\n').map((line) => line.replace(/ +#.*/, '')),
);

const [installCommand, pageCommand = '', ...conversations] = readmeCommands.filter(
  (line) => !line.startsWith('npm ci'),
);

/** The environment of a shell in which `npm install --global` writes to the test's directory. */
function shellEnv(name: string): NodeJS.ProcessEnv {
  const prefix = join(folder, name);
  return {
    ...env,
    PATH: [join(prefix, 'bin'), env.PATH].join(delimiter),
    npm_config_prefix: prefix,
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
  };
}

function runInShell(name: string, script: string) {
  return promisify(execFile)('sh', ['-ec', script], { cwd: folder, env: shellEnv(name) });
}

describe.concurrent.each([
  ['tarball', async () => `npm install --global '${await packTarball()}'`],
  [
    'git-url',
    async () => `git clone '${await createRepository()}' chatelaine && cd chatelaine\n${installCommand}`,
  ],
])('installed from a %s', (name, installScript) => {
  const chatelaine = (...args: string[]) => run(join(folder, name, 'bin', 'chatelaine'), args);

  beforeAll(async () => {
    await runInShell(name, await installScript());
  });

  test('contains only built files, the manual and the manifests', async () => {
    const files = await readdir(join(folder, name, 'lib/node_modules/chatelaine'));
    expect(files.toSorted()).toEqual([
      'CHANGELOG.md',
      'LICENSE',
      'README.md',
      'SECURITY.md',
      'dist',
      'docs',
      'manifests',
      'node_modules',
      'package.json',
    ]);
    expect((await chatelaine('--version')).stdout).toBe(`chatelaine ${version}\n`);
  });

  test('prints SECURITY.md', async () => {
    expect((await chatelaine('docs', 'SECURITY.md')).stdout).toMatch(/^# Security/);
  });

  test.each(conversations)('the README’s `%s` ends with a finished, green message', async (command) => {
    const { stdout, stderr } = await runInShell(name, command);
    expect(stderr).toBe('');
    expect(stdout).not.toContain('will finish');
    expect(stdout.match(/^(?:✅|🔄|⏳|🟠|🔴)/gmu)?.at(-1)).toBe('✅');
  });

  test.runIf(name === 'git-url')('the README’s playground serves its page until Ctrl-C', async () => {
    const child = spawn('sh', ['-c', `exec ${pageCommand}`], { cwd: folder, env: shellEnv(name) });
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
    ['--deployer', 'argocd', 'Restarted media/jellyfin'],
    ['--clusters', '2', 'production:media/jellyfin'],
  ])('rotates a secret in the playground with %s %s', async (flag, value, expected) => {
    const say = ['--say', '/secret rotate media/jellyfin api-key'];
    const { stdout } = await chatelaine('playground', flag, value, ...say);
    expect(stdout).toMatch(/✅ .*api-key/);
    expect(stdout).toContain(expected);
  });

  test('a refused --say exits with 1', async () => {
    await expect(chatelaine('playground', '--say', '/secret nonsense')).rejects.toMatchObject({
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
      const args = ['init', '--yes', '--answers', '../answers.yaml', '--kubeconfig', laptop.kubeconfig];
      await expect(run(join(folder, name, 'bin', 'chatelaine'), args, laptop.clone)).rejects.toMatchObject({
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
