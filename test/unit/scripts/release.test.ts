import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { changesOf, releaseNotes, writeRelease } from '../../../scripts/release.ts';
import { runStep } from '../../package/workflow-step.ts';
import { targetNamed } from '../../real/servers/locate.ts';

const changelog = `# Changelog

## Unreleased

### Added
- Not yet.

## 1.2.0

### Changed
- One thing, told
  in two lines.
- Another.

### Fixed
- A third.

## 1.1.0
`;

test('the release notes contain only that version’s section of the CHANGELOG', () => {
  const notes = releaseNotes(changelog, '1.2.0');
  expect(notes).toMatch(/^### Changed\n[^]*- A third\.\n$/);
  expect(changesOf(notes)).toEqual([
    { kind: 'changed', description: 'One thing, told in two lines.' },
    { kind: 'changed', description: 'Another.' },
    { kind: 'fixed', description: 'A third.' },
  ]);
});

test('a heading that Artifact Hub doesn’t know counts as a change', () => {
  expect(changesOf('### Action required\n- Upgrade.\n')).toEqual([
    { kind: 'changed', description: 'Upgrade.' },
  ]);
});

test.each(['1.1.0', '1.2', '1.3.0'])(
  'nothing is published for %s, which the CHANGELOG doesn’t describe',
  (version) => {
    expect(() => releaseNotes(changelog, version)).toThrow('has no notes');
  },
);

test('a release refers to its own image digest, chart and runbooks', () => {
  const folder = mkdtempSync(join(tmpdir(), 'chatelaine-release-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const digest = `sha256:${'a'.repeat(64)}`;
  writeRelease(
    { version: '1.2.0', repository: 'Ada/bots', digest, notes: '### Fixed\n- A thing.\n' },
    folder,
  );
  const read = (file: string) => parse(readFileSync(join(folder, file), 'utf8'));
  const { image, metrics } = read('chart/values.yaml');
  expect(image).toMatchObject({ repository: 'ghcr.io/ada/chatelaine', tag: `1.2.0@${digest}` });
  expect(metrics.rules.runbooks).toBe('https://github.com/Ada/bots/blob/v1.2.0/docs/runbooks');
  expect(read('chart/Chart.yaml')).toMatchObject({ version: '1.2.0', appVersion: '1.2.0' });
  const { spec } = read('ocirepository.yaml');
  expect(spec).toMatchObject({ url: 'oci://ghcr.io/ada/charts/chatelaine', ref: { tag: '1.2.0' } });
  const signer = 'https://github.com/Ada/bots/.github/workflows/release.yaml@refs/tags/v1.2.0';
  expect(signer).toMatch(new RegExp(spec.verify.matchOIDCIdentity[0].subject));
});

test('the release workflow skips attestations in a private repository, where they would fail', () => {
  const file = join(import.meta.dirname, '../../../.github/workflows/release.yaml');
  const { steps } = parse(readFileSync(file, 'utf8')).jobs.publish;
  const attestations = steps.filter(({ uses = '' }) => uses.startsWith('actions/attest'));
  expect(attestations).toHaveLength(2);
  for (const step of attestations) expect(step.if).toContain('!github.event.repository.private');
});

function commandsOf(workflow: string, job: string): string {
  const file = join(import.meta.dirname, '../../../.github/workflows', workflow);
  const { steps } = parse(readFileSync(file, 'utf8')).jobs[job];
  return steps.map(({ run, uses }) => run ?? uses).join('\n');
}

test('the release workflow attaches the npm package, and packs it before it writes the other files to dist/', () => {
  expect(commandsOf('release.yaml', 'publish')).toMatch(
    /npm pack --pack-destination "\$RUNNER_TEMP".*npm run release.*build-push-action.*gh release create .*"\$RUNNER_TEMP\/chatelaine-\$VERSION\.tgz/s,
  );
});

test('the test workflow installs micromamba before the servers, so that the Argo CD tests run', () => {
  expect(commandsOf('tests.yaml', 'tests')).toMatch(/setup-micromamba@[0-9a-f]{40}\n.*npm run servers/s);
});

function readWorkflow(name: string) {
  return parse(readFileSync(join(import.meta.dirname, '../../../.github/workflows', name), 'utf8'));
}

test('a release waits for every test job, also on real pods', () => {
  expect(readWorkflow('release.yaml').jobs).toMatchObject({
    tests: { uses: './.github/workflows/tests.yaml' },
    publish: { needs: 'tests' },
  });
  const { audit: _audit, 'external-secrets': _current, ...jobs } = readWorkflow('tests.yaml').jobs;
  expect(Object.values(jobs).filter((job) => 'if' in job)).toEqual([]);
  expect(jobs.tests.steps.slice(-2)).toEqual([
    {
      if: "matrix.stages != 'pods'",
      run: expect.stringMatching(/^\.ci\/run \$TIER \$\{\{ matrix\.stages }}$/),
    },
    { if: "matrix.stages == 'pods'", run: expect.stringMatching(/^sudo .* \.ci\/run \$TIER pods$/) },
  ]);
});

test('the test workflow runs each stage in exactly one job', () => {
  const script = readFileSync(join(import.meta.dirname, '../../../.ci/run'), 'utf8');
  const [, all] = /^all=\(install (.*)\)$/m.exec(script);
  const { include } = readWorkflow('tests.yaml').jobs.tests.strategy.matrix;
  expect(include.flatMap(({ stages }) => stages.split(' ')).toSorted()).toEqual(all.split(' ').toSorted());
});

test('the test workflow fails on a skipped stage, also under sudo', async () => {
  const env = { ...readWorkflow('tests.yaml').env, TIER: '--all' };
  const stubs = 'sudo() { echo "$*"; }';
  const { output } = await runStep('tests.yaml', 'sudo env', { cwd: import.meta.dirname, stubs, env });
  expect(output).toContain(' FAIL_ON_SKIP=1 .ci/run --all pods');
});

test('the full run fails on a skipped stage', () => {
  const { scripts } = JSON.parse(readFileSync(join(import.meta.dirname, '../../../package.json'), 'utf8'));
  expect(scripts['test:full']).toContain('FAIL_ON_SKIP=1 ');
});

test('only the daily run tests the current External Secrets release, so it can’t block a release', () => {
  const { tests, 'external-secrets': current } = readWorkflow('tests.yaml').jobs;
  expect(current.if).toBe("github.event_name == 'schedule'");
  expect(tests.steps.find(({ run }) => run?.includes('docker cp')).if).toBe(
    "github.job == 'external-secrets'",
  );
});

test('the daily run takes the newest External Secrets release, and not a release of its chart', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'chatelaine-release-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const stubs = `
    gh() { printf '%s\\n' helm-chart-2.10.0 v3.0.0-esoctl v2.9.1 v2.10.0; }
    docker() { if [ "$1" = create ]; then echo "$2"; else echo "$2" >"$3"; fi; }
    curl() { echo "$6" >"$5"; }`;
  const env = { RUNNER_TEMP: cwd, GITHUB_ENV: join(cwd, 'env') };
  expect(await runStep('tests.yaml', 'docker cp', { cwd, stubs, env })).toMatchObject({ code: 0 });
  const set = parseEnv(readFileSync(env.GITHUB_ENV, 'utf8'));
  const { programs, files, filesVariable } = targetNamed('external-secrets');
  expect(readFileSync(set[programs[0].variable], 'utf8')).toMatch(/:v2\.10\.0:\/bin\/external-secrets$/m);
  expect(readFileSync(join(set[filesVariable], files[0].to), 'utf8')).toContain(
    '/v2.10.0/deploy/crds/bundle.yaml',
  );
});

test.each([
  ['a pull request', 'branch', 'known', '--since known'],
  ['the daily run', 'branch', '', '--all'],
  ['a first push', 'branch', '0'.repeat(40), '--all'],
  ['a release', 'tag', 'known', '--all'],
])('the test workflow chooses the tests for %s', async (_what, GITHUB_REF_TYPE, BASE, tier) => {
  const env = { GITHUB_REF_TYPE, BASE, GITHUB_ENV: '/dev/null' };
  const stubs = 'git() { [ "$4" = "known^{commit}" ]; }';
  const { output } = await runStep('tests.yaml', 'TIER=', { cwd: import.meta.dirname, stubs, env });
  expect(output).toBe(`TIER=${tier}\n`);
});

test('the test workflow pins Go', () => {
  const text = readFileSync(join(import.meta.dirname, '../../../.github/workflows/tests.yaml'), 'utf8');
  expect([...new Set(text.match(/(?<=go-version: )[^,\s]+/g))]).toEqual([
    expect.stringMatching(/^1\.\d+\.\d+$/),
  ]);
});

test('no page gets the CLI from npm by its name, which anyone could register', () => {
  const cwd = join(import.meta.dirname, '../../..');
  const pages = globSync(['*.md', '{docs,manifests,scripts}/**/*.md'], { cwd });
  expect(pages).toContain('docs/install-cli.md');
  const byName = /\b(?:npx|npm (?:exec|install|i))(?: -\S+)* chatelaine(?![\w-])/;
  expect(pages.filter((page) => byName.test(readFileSync(join(cwd, page), 'utf8')))).toEqual([]);
});
