/** Runs the start of the simulated year, in a process of its own because it replaces the timers. */

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

test('60 days without the worker break no rule', { timeout: 1_800_000 }, async () => {
  const words = [
    '--expose-gc',
    join(import.meta.dirname, 'year/main.ts'),
    '--days=60',
    '--variants=answering',
  ];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, words).catch((error) => error);
  expect(stdout + stderr).toMatch(/answering: [1-9]\d messages, 0 violations/);
});
