import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';

const root = join(import.meta.dirname, '../../..');
const cwd = mkdtempSync(join(tmpdir(), 'chatelaine-changes-'));
const env = { PATH: process.env['PATH'], GIT_CONFIG_GLOBAL: '/dev/null' };

const run = (program: string, ...args: string[]) =>
  execFileSync(program, args, { cwd, env, encoding: 'utf8', stdio: 'pipe' }).trim();

const needsServers = (base: string) => run(join(root, '.ci/needs-servers'), base);

function commit(files: readonly string[]): void {
  for (const file of files) {
    mkdirSync(dirname(join(cwd, file)), { recursive: true });
    writeFileSync(join(cwd, file), 'changed\n', { flag: 'a' });
  }
  run('git', 'add', '--all');
  run('git', '-c', 'user.name=test', '-c', 'user.email=test@example.org', 'commit', '--message', 'Change');
}

beforeAll(() => {
  run('git', 'init');
  cpSync(join(root, 'test/real'), join(cwd, 'test/real'), { recursive: true });
  commit([]);
});

afterAll(() => rmSync(cwd, { recursive: true }));

test.each([
  [['README.md', 'CONTRIBUTING.md', 'src/engine/README.md', 'docs/images/rotate.png'], 'false'],
  // The tests only mention these two pages in comments.
  [['docs/issuers.md', 'test/README.md'], 'false'],
  [['docs/install.md'], 'true'],
  [['docs/interfaces.md'], 'true'],
  [['docs/runbooks/lost-quorum.md'], 'true'],
  [['docs/rotation.md', 'src/main.ts'], 'true'],
])('a change to %j needs the real servers: %s', (files, expected) => {
  commit(files);
  expect(needsServers('HEAD~')).toBe(expected);
});

test.each(['', '0'.repeat(40)])('the real servers run if the earlier commit %j is unknown', (base) => {
  commit(['README.md']);
  expect(needsServers(base)).toBe('true');
});
