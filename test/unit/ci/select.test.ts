import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { changedSince } from '../../ci/changed-files.ts';
import { describeSelection } from '../../ci/describe.ts';
import { groups, needNoGroup } from '../../ci/groups.ts';
import { alwaysRun, demandOf, importersOf, selectTests, testsMatching } from '../../ci/select.ts';
import { slowTests, suites } from '../../ci/suites.ts';
import { readSources } from '../../structure/read-source.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const root = join(import.meta.dirname, '../../..');

const added = (...files: string[]) =>
  [...selectTests(files.map(demandOf))].filter((each) => !alwaysRun.includes(each));

describe('the table', () => {
  test('has no pattern that matches nothing', () => {
    const rows = Object.values(groups);
    const changes = [...rows.flatMap((row) => row.changes), ...needNoGroup];
    expect(changes.filter((pattern) => globSync(pattern, { cwd: root }).length === 0)).toEqual([]);
    expect(rows.flatMap(({ tests }) => tests).filter((each) => testsMatching([each]).length === 0)).toEqual(
      [],
    );
  });

  test('leaves compatibility, the gate, crashes and whole bots to every run', () => {
    const required = testsMatching([
      'scenarios/{bot,compat,crash}/**',
      'unit/{workflows/gate/*,engine/crash-*}',
    ]);
    expect(required.length).toBeGreaterThan(100);
    expect(required.filter((each) => !alwaysRun.includes(each))).toEqual([]);
  });

  test('leaves only the smoke tests on real servers to every run, since it prepares only their servers', () => {
    expect([...suites.real, ...suites.pods].filter((each) => alwaysRun.includes(each))).toEqual([
      'test/real/smoke.test.ts',
      'test/real/pods/smoke/smoke.test.ts',
    ]);
  });

  test('runs a slow unit test after a change in its source folder', () => {
    const missed = slowTests
      .filter((each) => each.startsWith('test/unit/') && !alwaysRun.includes(each))
      .filter((each) => !added(each.replace('test/unit/', 'src/').replace('.test', '')).includes(each));
    expect(missed).toEqual([]);
  });

  test('runs a test on real servers after a change to a page that it reads', () => {
    const pages = globSync('docs/**/*.md', { cwd: root }).filter((page) => basename(page) !== 'README.md');
    const reads = readSources('test')
      .filter(({ path, code }) => path.startsWith('test/real/') && code.includes('readFile'))
      .flatMap(({ path, code }) =>
        pages
          .filter((page) => new RegExp(`['/]${basename(page)}'`).test(code))
          .map((page) => ({ page, readers: importersOf(path).filter((each) => suites.real.includes(each)) })),
      )
      .filter(({ readers }) => readers.length > 0);
    expect(reads.length).toBeGreaterThan(10);
    expect(reads.filter(({ page, readers }) => !added(page).some((each) => readers.includes(each)))).toEqual(
      [],
    );
  });
});

describe('a changed file', () => {
  test.each([
    ['src/features/alerts/seal/cards.ts', 'test/real/seals.test.ts'],
    ['src/engine/locks.ts', 'test/load/storm/main.ts'],
    ['src/adapters/flux/doctor.ts', 'test/real/doctor.test.ts'],
    ['manifests/chart/values.yaml', 'test/real/chart.test.ts'],
    ['test/real/raft.test.ts', 'test/real/raft.test.ts'],
    ['test/real/shared-cluster/rotate.test.ts', 'test/real/shared-cluster/all.test.ts'],
    ['test/real/pods/worker-output.ts', 'test/real/pods/bot.test.ts'],
  ])('%s adds %s, but not every test', (file, expected) => {
    expect(added(file)).toContain(expected);
    expect(added(file)).not.toContain('test/real/sops.test.ts');
  });

  test.each(['docs/rotation.md', 'commands/secret/get.ts', 'test/unit/deleted.test.ts'])(
    '%s adds nothing',
    (file) => {
      expect(added(file)).toEqual([]);
    },
  );

  test.each([
    'package-lock.json',
    'src/features/new/cards.ts',
    'test/real/servers/world.yaml',
    'test/new.ts',
  ])('%s is unknown, and adds every test', (file) => {
    expect(selectTests([demandOf(file)]).size).toBe(slowTests.length);
    expect(describeSelection([demandOf(file)])).toContain(`doesn't list ${file}`);
  });

  test('is named with what it chose, above the groups that were left out', () => {
    const [, ...lines] = describeSelection(['docs/access.md', 'test/real/sops.test.ts'].map(demandOf)).split(
      '\n',
    );
    expect(lines).toEqual([
      'Chose databases, for docs/access.md',
      'Chose test/real/sops.test.ts, for test/real/sops.test.ts',
      expect.stringMatching(/^Left out: pods \((?!.*databases)/),
    ]);
  });
});

test('the changes include uncommitted and untracked files, and both names of a renamed file', () => {
  const cwd = temporaryFolder();
  const env = { PATH: process.env['PATH'], GIT_CONFIG_GLOBAL: '/dev/null' };
  const git = (...args: string[]) => execFileSync('git', args, { cwd, env, stdio: 'pipe' });
  const write = (file: string) => {
    mkdirSync(dirname(join(cwd, file)), { recursive: true });
    writeFileSync(join(cwd, file), `${file}\n`, { flag: 'a' });
  };
  const commit = () => {
    git('add', '--all');
    git('-c', 'user.name=test', '-c', 'user.email=test@example.org', 'commit', '--message', 'Change');
  };
  git('init');
  for (const file of ['kept', 'edited', 'old']) write(file);
  commit();
  renameSync(join(cwd, 'old'), join(cwd, 'new'));
  commit();
  write('edited');
  write('folder/é b');
  expect(changedSince('HEAD~', cwd).toSorted()).toEqual(['edited', 'folder/é b', 'new', 'old']);
  expect(() => changedSince('0'.repeat(40), cwd)).toThrow('Name a commit that this clone has');
});

describe('.ci/run', () => {
  /** Runs the script with an `npm` and an `npx` that only make the plan, and note their other calls. */
  function run(args: readonly string[], failing = 'nothing', { code = 1, variables = {} } = {}) {
    const folder = temporaryFolder();
    const program = `#!/bin/sh
      case "$*" in *test:plan*) shift 4; exec '${process.execPath}' test/ci/plan.ts "$@" ;; esac
      case "$*" in *test:requirements*) echo "$*" ;; *) echo "$*" >>'${folder}/calls' ;; esac
      case "$*" in *'${failing}'*) exit ${code} ;; esac`;
    for (const name of ['npm', 'npx', 'apt-get']) writeFileSync(join(folder, name), program, { mode: 0o755 });
    writeFileSync(join(folder, 'calls'), '');
    const env = { PATH: `${folder}:${process.env['PATH']}`, ...variables };
    const { status, stdout, stderr } = spawnSync(join(root, '.ci/run'), args, { env, encoding: 'utf8' });
    const calls = readFileSync(join(folder, 'calls'), 'utf8').split('\n');
    return {
      status,
      stdout,
      stderr,
      calls: calls.filter((call) => /^(?:run|test|vitest)/.test(call)).toSorted(),
    };
  }

  test('runs the checks, `npm test` and the tests that are in no group', () => {
    const { status, calls } = run([]);
    expect(status).toBe(0);
    expect(calls).toEqual([
      'run check',
      expect.stringMatching(/^run servers -- kubernetes (?!.*(?:openbao|flux))/),
      'run test:pods -- test/real/pods/smoke/smoke.test.ts',
      'test',
      'vitest run --project real test/real/smoke.test.ts',
      `vitest run --project scenarios ${suites.scenarios.filter((each) => alwaysRun.includes(each)).join(' ')}`,
    ]);
  });

  test('--all filters no stage, and fails if one fails', () => {
    const { status, calls } = run(['--all'], '--project explorer');
    expect(status).toBe(1);
    expect(calls).toHaveLength(9);
    expect(calls.join()).not.toMatch(/\.test\.ts|kubernetes/);
  });

  test('runs all tests of a named stage', () => {
    expect(run(['real']).calls).toEqual(['run servers --', 'vitest run --project real']);
  });

  test.each([
    [0, {}, 'passed', 0],
    [1, {}, 'FAILED', 1],
    [77, {}, 'skipped', 0],
    [77, { FAIL_ON_SKIP: '1' }, 'FAILED', 1],
  ])('reports a stage that exits with %i, given %j, as %s', (code, variables, result, exitCode) => {
    const { status, stdout } = run(['pods'], 'test:pods', { code, variables });
    expect(stdout).toMatch(new RegExp(`^ {2}pods +${result} `, 'm'));
    expect(status).toBe(exitCode);
  });

  test('checks the requirements of the chosen stages and servers, and starts nothing if they aren’t met', () => {
    const { status, stdout, calls } = run([], 'test:requirements');
    expect(stdout).toContain('--stage scenarios --stage real --stage pods kubernetes kubectl');
    expect(calls).toEqual([]);
    expect(status).toBe(1);
  });

  test.each([[['--since']], [['--since', 'no-such-branch']], [['--all', '--since', 'HEAD']], [['--quick']]])(
    'refuses %j before it runs anything',
    (args) => {
      expect(run(args)).toEqual({
        status: 2,
        stdout: '',
        stderr: expect.stringContaining('usage:'),
        calls: [],
      });
    },
  );
});
