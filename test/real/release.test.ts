import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { writeRelease } from '../../scripts/release.ts';
import { renderChart, runHelm } from './servers/chart.ts';
import { programPath } from './servers/locate.ts';

const root = join(import.meta.dirname, '../..');

test('the workflows are valid', async () => {
  const work = promisify(execFile)(await programPath('actionlint'), ['-no-color', '-shellcheck='], {
    cwd: root,
  });
  expect((await work).stdout).toBe('');
});

test('the chart, packaged as in the release workflow, installs the release’s image', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-release-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const digest = `sha256:${'a'.repeat(64)}`;
  writeRelease(
    { version: '1.2.0', repository: 'Ada/bots', digest, notes: '### Fixed\n- "A" thing: `b`.\n' },
    folder,
  );
  await promisify(execFile)(await programPath('helm'), [
    'package',
    join(folder, 'chart'),
    '--destination',
    folder,
  ]);
  const file = join(folder, 'chatelaine-1.2.0.tgz');
  expect(await runHelm(['lint', '--strict', '--quiet', file], {})).toBe('');
  const text = await renderChart({ name: 'chatelaine', namespace: 'chatelaine', values: {} }, file);
  expect(text).toContain(`image: "ghcr.io/ada/chatelaine:1.2.0@${digest}"`);
});
