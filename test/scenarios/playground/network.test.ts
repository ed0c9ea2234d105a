import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { openStandInScene } from '../../../playground/stand-in-scene.ts';

test('classify finds the playground’s servers with the kubeconfig that it prints', async () => {
  const scene = await openStandInScene({});
  onTestFinished(() => scene.close());
  const home = dirname(scene.config);
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [join(import.meta.dirname, '../../../src/main.ts'), 'secret', 'classify', '--output', 'json'],
    { env: { PATH: process.env['PATH'], HOME: home, KUBECONFIG: scene.kubeconfig } },
  );
  expect(stdout).toContain('sonarr.media.svc');
});
